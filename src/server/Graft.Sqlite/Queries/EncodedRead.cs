using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a query or of a transaction's call, as <see cref="SqlAnswerCodec"/> encodes it.</summary>
/// <param name="Result">The whole result; empty if there is a stream.</param>
/// <param name="Stream">The chunks of a large result, which the receiver must dispose; otherwise null.</param>
/// <param name="Applied">The last log entry that the statements are known to have seen.</param>
internal readonly record struct EncodedRead(ReadOnlyMemory<byte> Result, StreamingResult? Stream, LogIndex Applied);
