namespace Graft;

/// <summary>The command that a commit by reference stands for.</summary>
/// <param name="Command">The command to submit; the reference itself if it can't be expanded.</param>
/// <param name="Settle">Passes the command's result to the transaction; null if there is no transaction.</param>
internal readonly record struct ExpandedCommit(ReadOnlyMemory<byte> Command, Action<WriteResult>? Settle = null);
