namespace Graft.Sqlite;

/// <summary>The outcome of an entry: either a result, or the loss of the enclosing transaction.</summary>
/// <param name="Answer">The result; null if the transaction was rolled back.</param>
/// <param name="Lost">The statement that caused the rollback; null if there is a result.</param>
internal readonly record struct EntryEnd(byte[]? Answer, SkippedStatement? Lost);
