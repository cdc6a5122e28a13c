using System.CommandLine;
using Graft.Archive;

namespace Graft.Cli;

/// <summary>The flags that encrypt a command's backups, and that name the key file.</summary>
internal static class EncryptionFlags
{
    internal static readonly Option<bool> Encrypt = new("--encrypt")
    {
        Description = "Encrypt the backup, dump or safety copy with the first key of --archive-key",
    };

    internal static readonly Option<string?> Key = new("--archive-key")
    {
        Description = $"Key file for an encrypted archive or backup (or {SettingCatalog.ArchiveKey.Variable})",
        HelpName = "path",
    };

    /// <summary>Returns the path of the key file, or null if there is none.</summary>
    internal static string? FindKeyFile(Invocation run) => run.Text(Key, SettingCatalog.ArchiveKey);

    /// <summary>Returns the keys, of which the first encrypts. Empty if there is no key file.</summary>
    /// <exception cref="FailureException">The key file is unreadable or invalid.</exception>
    internal static IReadOnlyList<ArchiveKey> ReadKeys(Invocation run)
    {
        try
        {
            return FindKeyFile(run) is { } path ? ArchiveKey.ReadFile(path) : [];
        }
        catch (ArchiveException invalid)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "the key file can't be used")
                {
                    Facts = [invalid.Message.TrimEnd('.')],
                }
            );
        }
    }

    /// <summary>Returns the key for new files, or null without <c>--encrypt</c>.</summary>
    /// <exception cref="FailureException">Encryption was requested, but there is no usable key.</exception>
    internal static ArchiveKey? FindOutputKey(Invocation run) =>
        !run.Typed.GetValue(Encrypt) ? null
        : ReadKeys(run) is [var first, ..] ? first
        : throw Failure.Usage(
            $"--encrypt requires a key file: add --archive-key FILE, or set {SettingCatalog.ArchiveKey.Variable}",
            "to create a key file: (umask 077; openssl rand -hex 32 > FILE)"
        );
}
