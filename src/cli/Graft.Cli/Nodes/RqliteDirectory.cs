using Graft.Network;

namespace Graft.Cli;

/// <summary>Detects an rqlite data directory, which a user migrating to graft might pass by mistake.</summary>
internal static class RqliteDirectory
{
    // The name of the log file in all rqlite versions (raftDBPath in rqlite's store/store.go).
    private const string Log = "raft.db";

    /// <param name="path">The node's data directory.</param>
    /// <param name="listen">The node's listen address, for the suggested commands.</param>
    /// <exception cref="FailureException">The directory belongs to rqlite.</exception>
    internal static void ThrowIfRqlite(string path, NodeAddress listen)
    {
        if (File.Exists(Path.Join(path, Log)))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{path} is an rqlite data directory")
                {
                    Facts =
                    [
                        $"the directory contains rqlite's log, {Log}, which graft can't read",
                        "take a backup from rqlite, start graft in another directory, and restore the backup",
                    ],
                    Hints =
                    [
                        "curl -f http://HOST:4001/db/backup -o rqlite.db",
                        $"graft start {listen} --data OTHER-DIR",
                        "graft restore rqlite.db",
                        "graft help from-rqlite",
                    ],
                }
            );
        }
    }
}
