using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>The inputs that arrived between two turns of a group, by kind and in arrival order.</summary>
internal sealed class GroupInputs
{
    internal List<ReceivedMessage> Messages { get; } = [];

    /// <summary>The results of writes submitted to the log.</summary>
    internal List<(LogWrite Write, Exception? Failure, bool IsNoSpace)> Written { get; } = [];

    /// <summary>
    /// Actions to run in the turn, each with a callback that fails the caller if the group stops first.
    /// </summary>
    internal List<(Action<Instant> Do, Action<Exception>? Refuse)> Requests { get; } = [];

    /// <summary>The number of <see cref="Requests"/> that don't need a full turn.</summary>
    internal int RoutineRequests { get; set; }

    internal List<PendingWrite> Writes { get; } = [];

    internal List<PendingRead> Reads { get; } = [];

    internal List<ApplyWork> Applied { get; } = [];

    internal List<EntryLoad> Loaded { get; } = [];

    /// <summary>The number of requests that this turn has started. If the turn fails, the rest have not run.</summary>
    internal int RequestsBegun { get; set; }

    internal void Clear()
    {
        Messages.Clear();
        Written.Clear();
        Requests.Clear();
        Writes.Clear();
        Reads.Clear();
        Applied.Clear();
        Loaded.Clear();
        (RequestsBegun, RoutineRequests) = (0, 0);
    }
}
