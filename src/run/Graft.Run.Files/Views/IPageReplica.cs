using Graft.Consensus;

namespace Graft.Run.Files;

/// <summary>
/// This node's stored state under one version of the rules. One thread at a time applies and commits. Any thread may
/// read the properties and call <see cref="Capture"/>.
/// </summary>
internal interface IPageReplica : IDisposable
{
    /// <summary>The version of the rules: 1 for databases only, 2 for the tree.</summary>
    int Rules { get; }

    /// <inheritdoc cref="IDiskStateMachine.Durable"/>
    LogIndex Durable { get; }

    /// <summary>
    /// Whether the state was discarded after a failed fsync or corruption, including data reported as durable. The next
    /// start finds no state.
    /// </summary>
    bool IsDiscarded { get; }

    /// <summary>The tree as of the last commit, whether deferred or not.</summary>
    TreeView View { get; }

    /// <summary>Loads the stored state, or creates an empty one.</summary>
    /// <returns>The node's rows.</returns>
    IReadOnlyList<StateRow> Open();

    /// <summary>Applies a command, whose bytes must remain valid until the commit.</summary>
    PageAnswer Apply(ReadOnlyMemory<byte> command, LogIndex index);

    /// <summary>Reads a snapshot after its magic number. The next commit replaces the state.</summary>
    void Restore(Stream snapshot);

    /// <summary>Shows the applied commands to readers without a commit, if that is possible.</summary>
    bool TryDeferCommit();

    void Commit(StateCommit commit);

    /// <summary>Makes all commits durable.</summary>
    void Checkpoint();

    /// <summary>Returns <see cref="View"/> with its contents.</summary>
    TreeImage Capture();

    IStateImage CaptureSnapshot();

    IStateDigest BeginDigest();

    /// <summary>Closes the replica and deletes its files.</summary>
    void Destroy();
}
