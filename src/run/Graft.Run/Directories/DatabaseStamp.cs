using System.Text;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>The metadata of a database's main file, WAL and journal, which every write changes.</summary>
internal readonly record struct DatabaseStamp(FileStamp Main, FileStamp Wal, FileStamp Journal)
{
    internal long Bytes => Main.Length + Wal.Length + Journal.Length;

    internal DateTimeOffset Modified =>
        DateTimeOffset.UnixEpoch.AddTicks(Math.Max(Main.ModifiedNs, Wal.ModifiedNs) / TimeSpan.NanosecondsPerTick);

    internal static DatabaseStamp Read(string path) =>
        new(StampOf(path), StampOf(path + "-wal"), StampOf(path + "-journal"));

    private static FileStamp StampOf(string path) =>
        SupervisorCommand.UnsupportedReason is null
        && Linux.TryExamine(Encoding.UTF8.GetBytes($"{path}\0"), isLink: true, out FileStatus status)
            ? status.Stamp
            : default;
}
