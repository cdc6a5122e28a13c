namespace Graft.LibraryBench;

/// <summary>A running node of a Raft library, with a state machine that counts the bytes of its commands.</summary>
internal interface ILibraryNode
{
    /// <summary>The total size of the commands that this node has applied.</summary>
    long AppliedBytes { get; }

    ValueTask<bool> IsLeaderAsync();

    /// <summary>Completes when the library acknowledges the write, and throws if it doesn't.</summary>
    ValueTask WriteAsync(byte[] command);
}
