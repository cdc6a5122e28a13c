using System.Text;
using Graft.Run;
using Graft.Run.Supervisor;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Creates files atomically.</summary>
/// <remarks>
/// In a shared directory, another user may have placed a symbolic link or a file of their own at the target path. The
/// content is therefore written to a new file with an unpredictable name, which is then renamed. A rename replaces a
/// link rather than following it.
/// </remarks>
internal static class NewFile
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode WorldReadable = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <summary>Replaces a file's content, creating the file and the parent directory if needed.</summary>
    /// <param name="path">The file.</param>
    /// <param name="text">The new content.</param>
    /// <param name="isSecret">Whether to make the file readable only by the owner.</param>
    /// <param name="followsLink">
    /// Whether to keep an existing symbolic link and replace its target. Users often link their configuration files.
    /// </param>
    /// <param name="keepsOwner">Whether a service that could read the old file must be able to read the new.</param>
    /// <exception cref="FailureException">The file can't be written.</exception>
    internal static async Task ReplaceAsync(
        string path,
        string text,
        bool isSecret = false,
        bool followsLink = false,
        bool keepsOwner = false
    )
    {
        string target = (
            followsLink && File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName : null
        ) ?? Path.GetFullPath(path);
        string partial = PartialOf(target);
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            UnixFileMode mode =
                isSecret ? OwnerOnly
                : !OperatingSystem.IsWindows() && followsLink && File.Exists(target) ? File.GetUnixFileMode(target)
                : WorldReadable;
            await using (var file = new FileStream(partial, Options(mode)))
            {
                await file.WriteAsync(Encoding.UTF8.GetBytes(text));
                FileSync.Flush(file);
            }

            if (keepsOwner && FindOwnership(target) is { } old)
            {
                uint allowed = isSecret ? (uint)(OwnerOnly | UnixFileMode.GroupRead) : uint.MaxValue;
                DatabaseOwnership.Apply(partial, old with { Mode = old.Mode & allowed });
            }

            File.Move(partial, target, overwrite: true);
            FileSync.FlushName(target);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // If the directory could not be created, there is nothing to delete and File.Delete would throw.
            if (File.Exists(partial))
            {
                File.Delete(partial);
            }

            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'")
                {
                    Facts = [failed.Message.Replace(partial, target, StringComparison.Ordinal).TrimEnd('.')],
                }
            );
        }
    }

    /// <summary>
    /// Makes a file accessible only to the owner. Files copied to this machine are usually world-readable.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="allowsGroup">Whether to leave a file unchanged that only its owner and its group can read.</param>
    /// <returns>Whether other users had access to the file.</returns>
    /// <exception cref="FailureException">
    /// The permissions can't be changed, for example because another user owns the file.
    /// </exception>
    internal static bool RestrictToOwner(string path, bool allowsGroup)
    {
        UnixFileMode allowed = allowsGroup ? OwnerOnly | UnixFileMode.GroupRead : OwnerOnly;
        if (OperatingSystem.IsWindows() || (File.GetUnixFileMode(path) & ~allowed) == 0)
        {
            return false;
        }

        try
        {
            File.SetUnixFileMode(path, OwnerOnly);
            return true;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    $"{path} is readable by other users, and its permissions can't be changed"
                )
                {
                    Facts = [failed.Message.TrimEnd('.')],
                    Outcome = Outcome.NotApplied,
                }
            );
        }
    }

    /// <summary>Returns an unpredictable path next to the target file, for a temporary file to rename later.</summary>
    internal static string PartialOf(string path) => $"{path}.{Path.GetRandomFileName()}.partial";

    /// <summary>Creates a file that only the owner can read.</summary>
    /// <param name="path">A path from <see cref="PartialOf"/>.</param>
    internal static FileStream CreatePrivate(string path) => new(path, Options(OwnerOnly));

    // In a directory that others can write to, the old file's owner may be someone who must not read the new file.
    private static FileOwnership? FindOwnership(string path) =>
        OperatingSystem.IsLinux()
        && SupervisorCommand.UnsupportedReason is null
        && (File.GetUnixFileMode(Path.GetDirectoryName(path)!) & (UnixFileMode.GroupWrite | UnixFileMode.OtherWrite))
            == 0
        && Linux.TryExamine(Encoding.UTF8.GetBytes($"{path}\0"), isLink: true, out FileStatus file)
        && file.Kind == FileKind.Regular
            ? file.Ownership
            : null;

    private static FileStreamOptions Options(UnixFileMode mode)
    {
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        return options;
    }
}
