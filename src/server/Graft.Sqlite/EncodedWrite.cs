using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a commit, as <see cref="SqlAnswerCodec"/> encodes it.</summary>
/// <param name="Result">The result; empty after a commit that had nothing to apply.</param>
/// <param name="Index">The log index; zero after a commit that needed no entry.</param>
internal readonly record struct EncodedWrite(ReadOnlyMemory<byte> Result, LogIndex Index);
