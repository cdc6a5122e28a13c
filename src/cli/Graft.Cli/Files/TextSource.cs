using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>
/// A text input that can be read repeatedly with the same result. Non-seekable input, such as a pipe, is first copied
/// to the temp directory. A file that grows is read only up to its initial length.
/// </summary>
internal sealed class TextSource : IDisposable
{
    /// <summary>The conventional file name for standard input.</summary>
    internal const string Input = "-";

    private readonly ScratchDirectory? _scratch;
    private readonly FileStream _file;
    private readonly long _length;
    private readonly Encoding _encoding;
    private bool _isSqlChecked;

    private TextSource(string path, FileStream file, ScratchDirectory? scratch, string? encoding, bool takesEncoding)
    {
        (Path, _file, _scratch, _length) = (path, file, scratch, file.Length);
        if (DetectNonText(path, HeadOf(file), isNamed: encoding is not null) is { } notText)
        {
            Dispose();
            throw notText;
        }

        try
        {
            Encoding? named = encoding is null ? null : Named(encoding);
            string advice = takesEncoding
                ? "specify the encoding with --encoding, such as windows-1252, utf-16, or utf-8 to keep NULs"
                : "save the file as UTF-8";

            // A CSV export keeps the NULs of its values, and naming UTF-8 rules out that the file is UTF-16.
            using var reader = new StrictTextReader(Content(), advice, named) { AllowsNul = named is UTF8Encoding };
            reader.CopyTo(TextWriter.Null);
            (_encoding, EncodingName) = (reader.Encoding, reader.EncodingName);
        }
        catch (Exception failed)
        {
            Dispose();
            if (failed is not DecodingException)
            {
                throw;
            }

            string name = ShellWord.Of(path);
            throw Unreadable(
                path,
                failed.Message,
                takesEncoding ? $"graft import {name} --encoding NAME --dry-run" : $"iconv -f NAME -t utf-8 {name}"
            );
        }
    }

    /// <summary>The path as entered by the user.</summary>
    internal string Path { get; }

    internal bool IsDecrypted { get; private init; }

    /// <summary>The name of the text encoding.</summary>
    internal string EncodingName { get; }

    /// <summary>Whether the encoding is UTF-8, which reports don't mention for a script.</summary>
    internal bool IsUtf8 => _encoding is UTF8Encoding;

    /// <param name="path">A file, a pipe, or <see cref="Input"/>.</param>
    /// <param name="encoding">The encoding specified by the user, or null if none was.</param>
    /// <param name="input">Opens the stream for <see cref="Input"/>. If null, that name has no special meaning.</param>
    /// <param name="takesEncoding">Whether the command has an <c>--encoding</c> flag that hints can refer to.</param>
    /// <param name="decrypt">Decrypts an encrypted dump from one stream to another. If null, it is refused.</param>
    /// <exception cref="FailureException">The input doesn't exist or can't be read.</exception>
    internal static TextSource Open(
        string path,
        string? encoding = null,
        Func<Stream>? input = null,
        bool takesEncoding = false,
        Action<Stream, Stream>? decrypt = null
    )
    {
        bool isInput = path == Input && input is not null;
        if (!isInput && !File.Exists(path))
        {
            throw Failure.Usage(
                Directory.Exists(path)
                    ? $"'{path}' is a directory; specify a file"
                    : $"the file '{path}' does not exist"
            );
        }

        try
        {
            if (!isInput)
            {
                var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
                if (file.CanSeek && !FileTypeSniffer.IsGzip(HeadOf(file)) && !IsEncrypted(file))
                {
                    return new TextSource(path, file, null, encoding, takesEncoding);
                }

                using (file)
                {
                    return Copy(path, file, encoding, takesEncoding, decrypt);
                }
            }

            using Stream stream = input!();
            return Copy(path, stream, encoding, takesEncoding, decrypt);
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            throw Unreadable(path, failed.Message.TrimEnd('.'));
        }
    }

    /// <summary>Whether the input contains anything other than whitespace.</summary>
    internal bool HasSql
    {
        get
        {
            using StreamReader text = OpenText();
            while (text.Peek() is ' ' or '\t' or '\r' or '\n')
            {
                _ = text.Read();
            }

            return text.Peek() >= 0;
        }
    }

    /// <summary>Opens the whole text from the start. Only one reader can be used at a time.</summary>
    internal StreamReader OpenText() =>
        new(Content(), _encoding, detectEncodingFromByteOrderMarks: false, 1 << 16, leaveOpen: true);

    /// <summary>Like <see cref="OpenText"/>, for a script that passes <see cref="ScriptCheck"/>.</summary>
    /// <exception cref="FailureException">SQLite would ignore a part of the script.</exception>
    internal StreamReader OpenSql()
    {
        if (!_isSqlChecked)
        {
            try
            {
                using StreamReader text = OpenText();
                ScriptCheck.ThrowIfPartIsIgnored(text);
                _isSqlChecked = true;
            }
            catch (FormatException ignored)
            {
                throw Unreadable(ignored);
            }
        }

        return OpenText();
    }

    /// <summary>Runs a read of this input.</summary>
    /// <exception cref="FailureException">The read has failed.</exception>
    internal async ValueTask<T> ReadAsync<T>(Func<ValueTask<T>> read)
    {
        try
        {
            return await read();
        }
        catch (Exception failed) when (failed is IOException or DecoderFallbackException)
        {
            throw Unreadable(failed);
        }
    }

    /// <summary>Converts a read error to a command failure.</summary>
    internal FailureException Unreadable(Exception exception) =>
        Unreadable(
            Path,
            exception is DecoderFallbackException ? "the file changed while it was read" : exception.Message
        );

    public void Dispose()
    {
        _file.Dispose();
        _scratch?.Dispose();
    }

    private static Encoding Named(string encoding)
    {
        try
        {
            return StrictTextReader.Named(encoding);
        }
        catch (DecodingException unknown)
        {
            throw Failure.Usage($"--encoding: {unknown.Message}");
        }
    }

    private static TextSource Copy(
        string path,
        Stream stream,
        string? encoding,
        bool takesEncoding,
        Action<Stream, Stream>? decrypt
    )
    {
        var scratch = new ScratchDirectory();
        try
        {
            FileStream copy = Write(scratch.PathOf("input"), stream.CopyTo);
            if (FileTypeSniffer.IsGzip(HeadOf(copy)))
            {
                using Stream unpacked = FileTypeSniffer.Open(copy);
                copy = Write(scratch.PathOf("unpacked"), unpacked.CopyTo);
            }

            if (decrypt is not null && IsEncrypted(copy))
            {
                using FileStream encrypted = copy;
                copy = Write(scratch.PathOf("decrypted"), target => decrypt(encrypted, target));
                return new TextSource(path, copy, scratch, encoding, takesEncoding) { IsDecrypted = true };
            }

            return new TextSource(path, copy, scratch, encoding, takesEncoding);
        }
        catch
        {
            scratch.Dispose();
            throw;
        }
    }

    private static bool IsEncrypted(FileStream file) => HeadOf(file).AsSpan().StartsWith(BackupCipher.Magic);

    private static FileStream Write(string path, Action<Stream> write)
    {
        var file = new FileStream(path, FileMode.CreateNew, FileAccess.ReadWrite);
        try
        {
            write(file);
            file.Flush();
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    // Rewinds the file afterwards.
    private static byte[] HeadOf(FileStream file)
    {
        byte[] head = new byte[FileTypeSniffer.HeaderBytes];
        file.Position = 0;
        int count = file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
        file.Position = 0;
        return head[..count];
    }

    // If the user specified an encoding, check only the signature in the first 16 bytes. The user knows that the file
    // is text, and which bytes are valid depends on the encoding.
    private static FailureException? DetectNonText(string path, byte[] head, bool isNamed) =>
        FileTypeSniffer.IsDatabase(head)
            ? Failure.Usage(
                $"'{path}' is a SQLite database, not text; use graft restore, which replaces all existing data",
                $"graft restore {ShellWord.Of(path)} --dry-run"
            )
        : FileTypeSniffer.Describe(isNamed ? head.AsSpan(0, Math.Min(head.Length, 16)) : head) is { } description
            ? Failure.Usage($"'{path}' is {description}")
        : null;

    private static FailureException Unreadable(string path, string reason, params string[] hints) =>
        new(
            new Failure(FailureCode.Usage, $"failed to read '{path}'")
            {
                Facts = [reason],
                Outcome = Outcome.NotApplied,
                Hints = [.. hints],
            }
        );

    private BoundedStream Content()
    {
        _file.Position = 0;
        return new BoundedStream(_file, _length);
    }
}
