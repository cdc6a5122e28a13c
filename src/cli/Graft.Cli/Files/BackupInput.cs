using Graft.Archive;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>A backup or dump to read, which may be encrypted. The only code that decrypts one.</summary>
/// <remarks>The whole file is authenticated before a command sees any of its contents.</remarks>
internal sealed class BackupInput : IDisposable
{
    private readonly ScratchDirectory? _scratch;

    private BackupInput(string name, string path, BackupContent? content, ScratchDirectory? scratch) =>
        (Name, Path, Content, _scratch) = (name, path, content, scratch);

    /// <summary>The path or URL that the user specified.</summary>
    internal string Name { get; }

    /// <summary>The plaintext: a file, or a directory for <see cref="BackupContent.Databases"/>.</summary>
    internal string Path { get; }

    /// <summary>What was decrypted; null if the input isn't encrypted.</summary>
    internal BackupContent? Content { get; }

    /// <summary>The databases that an encrypted file has recorded. Empty for all other inputs.</summary>
    internal IReadOnlyList<SavedDatabase> Manifest { get; private init; } = [];

    /// <summary>Returns whether a path is a regular file with an encrypted backup, which may be gzipped.</summary>
    internal static bool IsEncrypted(string path)
    {
        try
        {
            Span<byte> magic = stackalloc byte[BackupCipher.Magic.Length];
            if (!File.Exists(path) || !HasLength(path))
            {
                return false;
            }

            using Stream file = Open(path);
            file.ReadExactly(magic);
            return magic.SequenceEqual(BackupCipher.Magic);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            // The caller's own read reports the error.
            return false;
        }
    }

    /// <summary>Opens a file for reading. It may be a database that an application has open for writing.</summary>
    internal static FileStream OpenShared(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>Returns the action with which <see cref="TextSource"/> decrypts a dump.</summary>
    internal static Action<Stream, Stream> ForText(Invocation run, string name, CancellationToken cancellation) =>
        (source, target) =>
        {
            try
            {
                if (Decrypt(run, name, source, target, cancellation).Content != BackupContent.File)
                {
                    throw Failure.Usage($"'{name}' is a backup from graft backup --all, not text; use graft restore");
                }
            }
            catch (OperationCanceledException)
            {
                throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted; nothing was changed"));
            }
        };

    /// <summary>Decrypts an encrypted file, or stores a pipe, in a private directory. Leaves other inputs.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="name">The input.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="beside">The path that the plaintext will be moved to; null for the temporary directory.</param>
    /// <exception cref="FailureException">The key is missing, or the file is truncated or was changed.</exception>
    internal static async Task<BackupInput> OpenAsync(
        Invocation run,
        string name,
        CancellationToken cancellation,
        string? beside = null
    )
    {
        await using FileStream? pipe = TryOpenPipe(name);
        if (pipe is null && !IsEncrypted(name))
        {
            return new BackupInput(name, name, content: null, scratch: null);
        }

        ScratchDirectory? scratch = beside is null ? new() : new(beside);
        try
        {
            string path = name;
            if (pipe is not null)
            {
                // Detecting the format of a pipe would consume its first bytes.
                path = scratch.PathOf("input");
                await using FileStream copy = NewFile.CreatePrivate(path);
                await pipe.CopyToAsync(copy, cancellation);
            }

            BackupContent? content = null;
            SavedDatabase[] manifest = [];
            if (IsEncrypted(path))
            {
                await using WaitNotice notice = WaitNotice.Begin(run, $"decrypting {name}");
                await using Stream source = Open(path);
                path = scratch.PathOf("decrypted");
                await using FileStream target = NewFile.CreatePrivate(path);
                (content, manifest) = Decrypt(run, name, source, target, cancellation);
                if (beside is not null)
                {
                    FileSync.Flush(target);
                }
            }

            if (content == BackupContent.Databases)
            {
                string directory = scratch.CreateDirectory("databases");
                DatabaseBundle.Extract(path, directory, cancellation);
                File.Delete(path);
                path = directory;
            }

            var input = new BackupInput(name, path, content, scratch) { Manifest = manifest };
            scratch = null;
            return input;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            string[] hints =
                beside is null && ScratchSpaceFailure.IsFull(failed) ? [.. ScratchSpaceFailure.Full.Hints] : [];
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't read '{name}'")
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                    Hints = [.. hints],
                }
            );
        }
        finally
        {
            scratch?.Dispose();
        }
    }

    /// <summary>Decrypts a stream with one of the keys. If this fails, discard the output.</summary>
    /// <exception cref="FailureException">The key is missing, or the file is truncated or was changed.</exception>
    internal static (BackupContent Content, SavedDatabase[] Manifest) Decrypt(
        string name,
        Stream source,
        Stream target,
        IReadOnlyList<ArchiveKey> keys,
        CancellationToken cancellation
    )
    {
        byte[] header = new byte[BackupCipher.HeaderBytes];
        if (source.ReadAtLeast(header, header.Length, throwOnEndOfStream: false) < header.Length)
        {
            throw Damaged(name, 0);
        }

        (BackupContent content, uint manifestBytes, ulong keyId) = BackupCipher.Parse(header)
            ?? throw Refused(
                name,
                "the format is unknown: the file is from a newer version of graft, or its header was changed"
            );
        using var cipher = new BackupCipher(header, FindKey(name, keyId, keys));
        byte[] chunk = new byte[BackupCipher.ChunkBytes + BackupCipher.TagBytes];
        using var manifest = new MemoryStream();
        for (long offset = header.Length; ; offset += chunk.Length)
        {
            cancellation.ThrowIfCancellationRequested();
            int count = source.ReadAtLeast(chunk, chunk.Length, throwOnEndOfStream: false);
            if (!cipher.TryDecrypt(chunk.AsSpan(0, count)))
            {
                throw Damaged(name, offset);
            }

            Span<byte> data = chunk.AsSpan(0, count - BackupCipher.TagBytes);
            int head = (int)Math.Min(data.Length, manifestBytes - manifest.Length);
            manifest.Write(data[..head]);
            target.Write(data[head..]);
            if (count < chunk.Length)
            {
                return (content, manifestBytes > 0 ? SavedDatabase.Decode(manifest.ToArray()) : []);
            }
        }
    }

    public void Dispose() => _scratch?.Dispose();

    /// <summary>Makes an error about the plaintext refer to the file that the user knows.</summary>
    internal Failure Explain(Failure failure)
    {
        bool namesInnerFile =
            Content == BackupContent.Databases
            && failure.Hints.Any(hint => hint.Contains(Path, StringComparison.Ordinal));
        return failure with
        {
            Message = Rename(failure.Message),
            Facts = [.. failure.Facts.Select(Rename)],
            Hints = namesInnerFile
                ?
                [
                    $"graft decrypt {ShellWord.Of(Name)} DIRECTORY",
                    .. failure.Hints.Select(hint => hint.Replace(Path, "DIRECTORY", StringComparison.Ordinal)),
                    "or restore the intact databases with --database NAME, which keeps their accounts",
                ]
                : [.. failure.Hints.Select(Rename)],
        };

        string Rename(string text) => text.Replace(Path, Name, StringComparison.Ordinal);
    }

    private static (BackupContent Content, SavedDatabase[] Manifest) Decrypt(
        Invocation run,
        string name,
        Stream source,
        Stream target,
        CancellationToken cancellation
    )
    {
        IReadOnlyList<ArchiveKey> keys = EncryptionFlags.ReadKeys(run);
        if (keys.Count > 0)
        {
            return Decrypt(name, source, target, keys, cancellation);
        }

        // A command that merely runs a SQL file has no flag for the key.
        string flag = run.Typed.CommandResult.Command.Options.Contains(EncryptionFlags.Key)
            ? "add --archive-key FILE, or "
            : "";
        throw Refused(
            name,
            "the file is encrypted, but no key file was specified",
            $"{flag}set {SettingCatalog.ArchiveKey.Variable} to the path of the key file"
        );
    }

    // A pipe has no length. Its link, /dev/fd/N, has a target that doesn't exist.
    private static bool HasLength(string path) =>
        (File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path))
            is FileInfo { Exists: true, Length: > 0 };

    // The pipe stays open, because closing it would end its writer.
    private static FileStream? TryOpenPipe(string path)
    {
        try
        {
            FileStream? file = File.Exists(path) && !HasLength(path) ? File.OpenRead(path) : null;
            if (file is { CanSeek: false })
            {
                return file;
            }

            file?.Dispose();
            return null;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // The caller's own read reports the error.
            return null;
        }
    }

    private static Stream Open(string path)
    {
        FileStream file = OpenShared(path);
        try
        {
            Span<byte> head = stackalloc byte[3];
            int count = RandomAccess.Read(file.SafeFileHandle, head, 0);
            return FileTypeSniffer.IsGzip(head[..count]) ? FileTypeSniffer.Open(file) : file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private static ArchiveKey FindKey(string name, ulong id, IReadOnlyList<ArchiveKey> keys) =>
        keys.FirstOrDefault(key => key.Id == id)
        ?? throw Refused(
            name,
            $"the file is encrypted with key {id:x16}, which is not in the key file",
            "add that key to the key file; after a key rotation, backups need their old keys"
        );

    private static FailureException Damaged(string name, long offset) =>
        Refused(
            name,
            $"the file is truncated or was changed: authentication failed at offset {offset}",
            "use another copy of the backup"
        );

    private static FailureException Refused(string name, string fact, params string[] hints) =>
        new(
            new Failure(FailureCode.Refused, $"can't decrypt '{name}'")
            {
                Facts = [fact],
                Outcome = Outcome.NotApplied,
                Hints = [.. hints],
            }
        );
}
