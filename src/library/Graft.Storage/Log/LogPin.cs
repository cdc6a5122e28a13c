using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// Holds back compaction of part of a group's log until the pin is disposed, by limiting the result of
/// <see cref="WriteAheadLog.CompactableTo"/>.
/// </summary>
public sealed class LogPin : IDisposable
{
    private readonly WriteAheadLog _log;

    internal LogPin(WriteAheadLog log, GroupId group, LogIndex above) => (_log, Group, Above) = (log, group, above);

    /// <summary>The group whose log is pinned.</summary>
    public GroupId Group { get; }

    /// <summary>Entries above this index are retained.</summary>
    public LogIndex Above { get; }

    /// <summary>Releases the pin. Idempotent and thread-safe.</summary>
    public void Dispose() => _log.Unpin(this);
}
