using System.Security.Cryptography;
using System.Text;
using Graft.Archive;
using Graft.Pages;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>The destination of a backup or a safety copy. The only code that encrypts a command's output.</summary>
/// <remarks>With <c>--encrypt</c>, drafts are in the temporary directory, never beside the destination.</remarks>
internal sealed class BackupOutput : IDisposable
{
    private readonly Invocation _run;
    private readonly string _path;
    private readonly bool _replaces;
    private readonly ArchiveKey? _key;
    private ScratchDirectory? _scratch;

    /// <param name="run">The current invocation.</param>
    /// <param name="path">The destination.</param>
    /// <param name="replaces">Whether an existing file may be overwritten.</param>
    /// <param name="isDraft">Whether the path is in a scratch directory, and so is never encrypted.</param>
    /// <exception cref="FailureException">There is no usable key, or the destination isn't writable.</exception>
    internal BackupOutput(Invocation run, string path, bool replaces = false, bool isDraft = false)
    {
        (_run, _path, _replaces) = (run, path, replaces);
        _key = isDraft ? null : EncryptionFlags.FindOutputKey(run);
        if (IsEncrypted)
        {
            // Report an unusable destination before the download, which may take hours.
            new ScratchDirectory(path).Dispose();
        }
    }

    internal bool IsEncrypted => _key is not null;

    /// <summary>A private directory for plaintext. Without encryption, it is on the destination's disk.</summary>
    internal ScratchDirectory Scratch => _scratch ??= IsEncrypted ? new() : new(_path);

    /// <summary>Checks the flags of a command that needs a key only to encrypt, before it connects.</summary>
    /// <exception cref="FailureException">There is no usable key or temporary directory.</exception>
    internal static void Prepare(Invocation run)
    {
        if (EncryptionFlags.FindOutputKey(run) is not null)
        {
            // This removes the plaintext that a killed command has left, even if the cluster is unreachable.
            new ScratchDirectory().Dispose();
        }
        else if (run.Typed.GetValue(EncryptionFlags.Key) is not null)
        {
            run.Warn("warning: the output isn't encrypted, because --archive-key has no effect without --encrypt");
        }
    }

    /// <summary>Returns the action that prints text to standard output, encrypted if that was requested.</summary>
    /// <exception cref="FailureException">There is no usable key, or the output doesn't accept binary data.</exception>
    internal static Action<Action<TextWriter>> ForText(Invocation run)
    {
        if (EncryptionFlags.FindOutputKey(run) is not { } key)
        {
            return write => write(run.Terminal.Data);
        }

        Stream output = run.Terminal.RequireBinaryOutput("an encrypted dump");
        return write =>
        {
            using var encrypted = new EncryptingStream(output, key, BackupContent.File);
            using (var text = new StreamWriter(encrypted, new UTF8Encoding(false), leaveOpen: true) { NewLine = "\n" })
            {
                write(text);
            }

            encrypted.Complete();
        };
    }

    public void Dispose() => _scratch?.Dispose();

    /// <summary>Returns an unused path for a file that <see cref="PlaceAsync"/> will store.</summary>
    internal string NewDraft() => IsEncrypted ? Scratch.PathOf(Path.GetRandomFileName()) : NewFile.PartialOf(_path);

    /// <summary>Describes a write error. A draft beside the destination is reported as the destination.</summary>
    internal string Describe(Exception failed, params string[] drafts) =>
        IsEncrypted
            ? $"{failed.Message.TrimEnd('.')}; --encrypt needs space for the data "
                + "both at the destination and in the temporary directory (TMPDIR)"
            : drafts
                .Aggregate(failed.Message, (text, draft) => text.Replace(draft, _path, StringComparison.Ordinal))
                .TrimEnd('.');

    /// <summary>Stores a complete, durable draft at the destination.</summary>
    /// <returns>The encrypted file, or null if the draft was moved there.</returns>
    internal async Task<EncryptedFile?> PlaceAsync(string draft, BackupContent content, CancellationToken cancellation)
    {
        if (!IsEncrypted)
        {
            SqliteFiles.Place(draft, _path, _replaces);
            return null;
        }

        await using FileStream file = File.OpenRead(draft);
        return await EncryptAsync(content, target => file.CopyToAsync(target, cancellation), cancellation);
    }

    /// <summary>Writes the encrypted file, which appears only when it is complete, durable and verified.</summary>
    internal async Task<EncryptedFile> EncryptAsync(
        BackupContent content,
        Func<Stream, Task> write,
        CancellationToken cancellation
    )
    {
        string partial = NewFile.PartialOf(_path);
        try
        {
            await using WaitNotice notice = WaitNotice.Begin(_run, $"encrypting {_path}");
            await using (FileStream file = NewFile.CreatePrivate(partial))
            await using (var encrypted = new EncryptingStream(file, _key!, content))
            {
                await write(encrypted);
                encrypted.Complete();
                FileSync.Flush(file);
            }

            EncryptedFile stored;
            await using (FileStream file = File.OpenRead(partial))
            {
                BackupInput.Decrypt(_path, file, Stream.Null, [_key!], cancellation);
                file.Position = 0;
                stored = new(
                    _key!.Id,
                    file.Length,
                    Convert.ToHexStringLower(await SHA256.HashDataAsync(file, cancellation))
                );
            }

            SqliteFiles.Place(partial, _path, _replaces);
            return stored;
        }
        catch (OperationCanceledException)
        {
            throw new FailureException(new Failure(FailureCode.Interrupted, "interrupted; nothing was written"));
        }
        finally
        {
            SqliteFiles.Delete(partial);
        }
    }
}
