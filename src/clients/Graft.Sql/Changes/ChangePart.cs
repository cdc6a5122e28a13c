namespace Graft.Sqlite;

/// <summary>Consecutive records of one transaction or copy.</summary>
/// <param name="Position">The position of the transaction.</param>
/// <param name="Time">The time of the transaction, in Unix milliseconds.</param>
/// <param name="IsLast">Whether the transaction ends with these records.</param>
/// <param name="Records">The records (see <see cref="ChangeRecordKind"/>).</param>
internal readonly record struct ChangePart(long Position, long Time, bool IsLast, ReadOnlyMemory<byte> Records);
