using Graft.Storage;

namespace Graft.Cli;

/// <summary>Read-only checks of a node's local data directory.</summary>
internal static class DirectoryChecks
{
    private static readonly string[] NetworkFormats = ["nfs", "cifs", "smb", "fuse", "9p"];

    internal static void Add(Checks checks, string directory)
    {
        (DirectoryListing identity, LogVerdict verdict) = DataDirectory.Read(directory, static disk =>
            (LogTools.Describe(disk), LogTools.Verify(disk))
        );
        checks.Add(
            identity.IsIntact ? CheckLevel.Ok : CheckLevel.Fail,
            identity.Node is { } node
                ? $"{directory} belongs to node {node} of cluster {identity.Cluster}"
                : $"{directory}: identity {identity.Identity}",
            identity.IsIntact ? "" : identity.Identity
        );
        checks.Add(
            verdict.State switch
            {
                LogState.Sound => CheckLevel.Ok,
                LogState.Torn => CheckLevel.Warn,
                _ => CheckLevel.Fail,
            },
            $"the log is {verdict.State.ToString().ToLowerInvariant()}: "
                + $"{Words.Count(verdict.Records, "record")}, {Words.Bytes(verdict.Bytes)}",
            verdict.Explanation,
            verdict.State == LogState.Damaged ? $"graft log verify {directory}" : ""
        );
        if (DataDirectory.Read(directory, disk => OutdatedMarker.Find(disk, identity.Node ?? default)) is { } refusal)
        {
            checks.Add(
                CheckLevel.Fail,
                $"{directory} is marked as outdated, so its node can't start",
                refusal.Message,
                "graft help replace-a-machine"
            );
        }

        AddFileSystem(checks, directory);
    }

    internal static void AddFileSystem(Checks checks, string directory)
    {
        string path = Path.GetFullPath(directory);
        var capacity = DiskCapacity.Of(path);
        if (capacity != DiskCapacity.Unknown)
        {
            bool isLow = capacity.FreeBytes < DiskBudget.ReserveOf(capacity.TotalBytes);
            checks.Add(
                isLow ? CheckLevel.Fail : CheckLevel.Ok,
                $"{Words.Bytes(capacity.FreeBytes)} free on the file system of {directory}",
                isLow ? "a node that runs out of disk space rejects writes until space is freed" : ""
            );
            string format = DiskCapacity.DriveOf(path).DriveFormat;
            if (Array.Exists(NetworkFormats, each => format.StartsWith(each, StringComparison.OrdinalIgnoreCase)))
            {
                checks.Add(
                    CheckLevel.Warn,
                    $"{directory} is on a network file system ({format})",
                    "file locks and fsync may be unreliable on network file systems; use a local disk"
                );
            }
        }

        if (
            !OperatingSystem.IsWindows()
            && (File.GetUnixFileMode(path) & (UnixFileMode.OtherRead | UnixFileMode.GroupRead)) != 0
        )
        {
            checks.Add(
                CheckLevel.Warn,
                $"other users on this machine can list {directory}",
                "",
                $"chmod 700 {directory}"
            );
        }
    }
}
