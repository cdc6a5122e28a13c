using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The result of a write or commit, as <see cref="SqlAnswerCodec"/> encodes it.</summary>
/// <param name="Result">The result; empty after a commit that had nothing to apply.</param>
/// <param name="Index">The log index; zero after a commit that needed no entry.</param>
/// <param name="WasMadeAtomic">Whether <see cref="TransactionPrecheck.MakeAtomic"/> changed the command.</param>
internal readonly record struct EncodedWrite(ReadOnlyMemory<byte> Result, LogIndex Index, bool WasMadeAtomic = false)
{
    internal SqlWritten Decode()
    {
        SqlAnswer answer = SqlWire.DecodeAnswer(Result);
        return new SqlWritten(WasMadeAtomic ? TransactionPrecheck.MarkRollback(answer) : answer, Index);
    }
}
