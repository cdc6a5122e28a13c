namespace Graft.Sqlite;

/// <summary>
/// The operations of a remote client on a transaction or streamed result. The values are part of the wire format.
/// </summary>
internal enum RemoteCallKind : byte
{
    /// <summary>Begins a transaction. The body contains the options and, optionally, the first statements.</summary>
    Begin = 1,

    /// <summary>Runs statements. The body is a <see cref="SqlCommandKind.Statements"/> command.</summary>
    Execute = 2,

    /// <summary>
    /// Requests the commit command, which the client then submits as an ordinary write. The body contains the offset of
    /// the piece to return, or is empty to request the whole command. The calls for all pieces have the same number.
    /// </summary>
    Prepare = 3,

    /// <summary>
    /// Ends the transaction. The body contains the outcome: rolled back, or committed at a log index. Release 0.6.0
    /// omits and ignores the index.
    /// </summary>
    End = 4,

    /// <summary>Runs a query outside any transaction and returns the result in parts.</summary>
    Read = 5,

    /// <summary>Like <see cref="Execute"/>, but returns the result in parts (<see cref="AnswerPart"/>).</summary>
    Stream = 6,

    /// <summary>
    /// Requests a part of a result. The call's id identifies the result, and the call's sequence number identifies the
    /// part.
    /// </summary>
    GoOn = 7,

    /// <summary>Discards the rest of a result.</summary>
    Forget = 8,

    /// <summary>
    /// Sends the next piece of statements that exceed the call size limit. The body of the next <see cref="Execute"/>
    /// or <see cref="Stream"/> is their last piece.
    /// </summary>
    Piece = 9,
}
