using System.CommandLine;
using Graft.Archive;

namespace Graft.Cli;

/// <summary>The flags that encrypt a command's backups, and that name the key file.</summary>
internal static class EncryptionFlags
{
    internal static readonly Option<bool> Encrypt = new("--encrypt")
    {
        Description = "Fail unless the backup, dump or safety copy can be encrypted with --archive-key",
    };

    internal static readonly Option<bool> NoEncrypt = new("--no-encrypt")
    {
        Description = "Write the backup, dump or safety copy as plaintext, even if a key is configured",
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

    /// <summary>Returns whether new files are encrypted, which is the default if there is a key file.</summary>
    /// <exception cref="FailureException">The flags conflict, or encryption was requested without a key.</exception>
    internal static bool IsOn(Invocation run) =>
        (run.Typed.GetValue(Encrypt), run.Typed.GetValue(NoEncrypt)) switch
        {
            (true, true) => throw Failure.Usage("--encrypt and --no-encrypt can't be used together"),
            (true, _) when FindKeyFile(run) is null => throw Failure.Usage(
                $"--encrypt requires a key file: add --archive-key FILE, or set {SettingCatalog.ArchiveKey.Variable}",
                "to create a key file: (umask 077; openssl rand -hex 32 > FILE)"
            ),
            (_, true) => false,
            _ => FindKeyFile(run) is not null,
        };

    /// <summary>Returns the key for new files, or null if they aren't encrypted.</summary>
    /// <exception cref="FailureException">Encryption is on, but there is no usable key.</exception>
    internal static ArchiveKey? FindOutputKey(Invocation run)
    {
        try
        {
            return IsOn(run) ? ReadKeys(run)[0] : null;
        }
        catch (FailureException unusable) when (!run.Typed.GetValue(Encrypt))
        {
            throw new FailureException(
                unusable.Failure with
                {
                    Hints = ["correct the key file, or add --no-encrypt to write plaintext"],
                }
            );
        }
    }
}
