namespace Graft.Sqlite;

/// <summary>One call of an interactive transaction, with a digest of the results that the client saw.</summary>
/// <param name="body">
/// The body of a <see cref="SqlCommandKind.Statements"/> command. Empty for a COMMIT that was rejected and left the
/// transaction open.
/// </param>
internal sealed class TransactionCall(ReadOnlyMemory<byte> body)
{
    /// <summary>
    /// The body to run. After the first run on the originating node, the SQL texts are rewritten to request rowids from
    /// Graft.
    /// </summary>
    internal ReadOnlyMemory<byte> Body { get; set; } = body;

    /// <summary>
    /// The value level (the limit on the length of values, see <c>EntryMeter</c>) that the call needs. This is only an
    /// optimization that avoids a second run.
    /// </summary>
    internal int Level { get; set; }

    /// <summary>The time that the statements see; null for the <see cref="TransactionHead.Time"/>.</summary>
    internal CallTime? Time { get; set; }

    /// <summary>The rowids assigned to the rows that the call inserts.</summary>
    internal IdList Ids { get; init; } = new();

    /// <summary>
    /// The recorded results of functions that nodes might compute differently (<c>RecordedFunctionResults</c>).
    /// </summary>
    internal ReadOnlyMemory<byte> RecordedResults { get; set; }

    /// <summary>
    /// The digest of the call's results (see <see cref="SqlAnswerWriter.Digest"/>), or null until the call has run.
    /// </summary>
    internal UInt128? Digest { get; set; }
}
