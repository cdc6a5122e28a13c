namespace Graft;

/// <summary>
/// Creates state machines that run as external programs, written in any language (docs/reference/external-machines.md).
/// </summary>
/// <remarks>
/// Like any state machine, the program must be deterministic: the same commands in the same order must produce the same
/// state and results on every node. Callers decode results with <see cref="ExternalAnswer.Read"/>. If the program
/// cannot be started, exits unexpectedly or violates the protocol, the group halts on this node
/// (<see cref="ApplyHaltedException"/>), because the outcome of the last request is unknown. If that happens during a
/// query, only the query fails, but a long-lived program then also fails the next command, which halts the group.
/// </remarks>
public static class ExternalStateMachine
{
    /// <summary>
    /// Creates a state machine that runs a program once for each command and query, with one argument: a JSON object
    /// with the properties <c>id</c>, <c>data</c> and <c>type</c>.
    /// </summary>
    /// <remarks>
    /// The program stores its own state and takes no snapshots, so the log is never compacted. At each start, the node
    /// runs the program with <c>type</c> 1, which must reset the state to empty, and then reapplies the whole log. A
    /// command or query that is not UTF-8, or that exceeds 120,000 bytes as a JSON string, is rejected with status 1.
    /// </remarks>
    /// <param name="path">The path of the program. The path is not resolved until the group starts.</param>
    /// <param name="options">Options for running the program, or null for the defaults.</param>
    /// <exception cref="ArgumentException">The path is empty, or an option is out of range.</exception>
    public static IStateMachine Once(string path, ExternalOptions? options = null)
    {
        ExternalOptions valid = Check(path, options);
        return new OneShotMachine(new ProcessHost(path, valid), valid);
    }

    /// <summary>
    /// Creates a state machine backed by a program that runs as long as the node does and exchanges JSON lines over
    /// standard input and output.
    /// </summary>
    /// <remarks>
    /// The program declares support for snapshots and digests in its <c>hello</c> response. When the node stops, the
    /// program's standard input is closed. A program that doesn't exit within a few seconds is killed.
    /// </remarks>
    /// <param name="path">The path of the program. The path is not resolved until the group starts.</param>
    /// <param name="options">Options for running the program, or null for the defaults.</param>
    /// <exception cref="ArgumentException">The path is empty, or an option is out of range.</exception>
    public static IStateMachine LongLived(string path, ExternalOptions? options = null)
    {
        ExternalOptions valid = Check(path, options);
        return new LongLivedMachine(new ProcessHost(path, valid), valid.Envelope);
    }

    private static ExternalOptions Check(string path, ExternalOptions? options)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        options ??= new ExternalOptions();
        options.Validate();
        return options;
    }
}
