using System.Security.Cryptography;
using System.Text;
using Graft.Archive;
using Graft.Pages;
using Graft.Storage;
using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>The destination of a backup or a safety copy. The only code that encrypts a command's output.</summary>
/// <remarks>With encryption, drafts are in the temporary directory, never beside the destination.</remarks>
internal sealed class BackupOutput : IDisposable
{
    private readonly Invocation _run;
    private readonly string _path;
    private readonly bool _replaces;
    private readonly ArchiveKey? _key;
    private readonly List<SavedDatabase> _manifest = [];
    private readonly List<ExitCleanup> _cleanups = [];
    private ScratchDirectory? _scratch;

    /// <param name="run">The current invocation.</param>
    /// <param name="path">The destination.</param>
    /// <param name="replaces">Whether an existing file may be overwritten.</param>
    /// <param name="isPlain">Whether the destination is never encrypted, because it isn't a backup.</param>
    /// <exception cref="FailureException">There is no usable key, or the destination isn't writable.</exception>
    internal BackupOutput(Invocation run, string path, bool replaces = false, bool isPlain = false)
    {
        (_run, _path, _replaces) = (run, path, replaces);
        _key = isPlain ? null : EncryptionFlags.FindOutputKey(run);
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
    }

    /// <summary>Returns the action that prints text to standard output, encrypted if that applies.</summary>
    /// <exception cref="FailureException">There is no usable key, or the output needs another format.</exception>
    internal static Action<SavedDatabase, Action<TextWriter>> ForText(Invocation run)
    {
        PrivateOutput.Restrict(run);
        if (FindKeyForText(run) is not { } key)
        {
            return (_, write) => write(run.Terminal.Data);
        }

        Stream output = run.Terminal.RequireBinaryOutput("an encrypted dump");
        return (origin, write) =>
        {
            using var encrypted = new EncryptingStream(output, key, BackupContent.File, origin);
            using (var text = new StreamWriter(encrypted, new UTF8Encoding(false), leaveOpen: true) { NewLine = "\n" })
            {
                write(text);
            }

            encrypted.Complete();
            if (!run.Typed.GetValue(EncryptionFlags.Encrypt))
            {
                run.Inform($"encrypted with key {key.Id:x16}; for plain SQL, add --no-encrypt");
            }
        };
    }

    public void Dispose()
    {
        _cleanups.ForEach(static each => each.Dispose());
        _scratch?.Dispose();
    }

    /// <summary>Adds a database to the manifest, which only an encrypted file has.</summary>
    internal void Record(SavedDatabase database) => _manifest.Add(database);

    /// <summary>Returns an unused path for a file that <see cref="PlaceAsync"/> will store.</summary>
    internal string NewDraft() => IsEncrypted ? Scratch.PathOf(Path.GetRandomFileName()) : NewPartial();

    /// <summary>Describes a write error. A draft beside the destination is reported as the destination.</summary>
    internal string Describe(Exception failed, params string[] drafts) =>
        IsEncrypted
            ? $"{failed.Message.TrimEnd('.')}; encryption needs space for the data "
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
        string partial = NewPartial();
        try
        {
            await using WaitNotice notice = WaitNotice.Begin(_run, $"encrypting {_path}");
            await using (FileStream file = NewFile.CreatePrivate(partial))
            await using (var encrypted = new EncryptingStream(file, _key!, content, _manifest))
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
                )
                {
                    Users = _manifest.Exists(static each => each.Accounts is not null)
                        ? _manifest.Sum(static each => each.Accounts?.Accounts.Count)
                        : null,
                };
            }

            SqliteFiles.Place(partial, _path, _replaces);
            return stored;
        }
        finally
        {
            SqliteFiles.Delete(partial);
        }
    }

    // A terminal stores nothing. The reader of a pipe expects one format, which adding a key must not change.
    private static ArchiveKey? FindKeyForText(Invocation run)
    {
        Terminal terminal = run.Terminal;
        if (!EncryptionFlags.IsOn(run) || run.Typed.GetValue(EncryptionFlags.Encrypt))
        {
            return EncryptionFlags.FindOutputKey(run);
        }

        using SafeFileHandle? file = terminal.OpenOutputFile();
        return terminal.BinaryOut is null
                ? throw Failure.Usage("a key is configured, but the SQL shell can't encrypt a dump; add --no-encrypt")
            : terminal.IsOutputTerminal ? null
            : file is not null ? EncryptionFlags.FindOutputKey(run)
            : throw Failure.Usage(
                "a key is configured, so a dump into a pipe requires --encrypt or --no-encrypt",
                "add --no-encrypt if the reader expects SQL, or --encrypt if it stores the dump"
            );
    }

    private string NewPartial()
    {
        string partial = NewFile.PartialOf(_path);
        _cleanups.Add(new ExitCleanup(() => SqliteFiles.Delete(partial)));
        return partial;
    }
}
