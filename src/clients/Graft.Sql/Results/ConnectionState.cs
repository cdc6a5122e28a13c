namespace Graft.Sqlite;

/// <summary>
/// The state that SQLite keeps for a connection between statements. The client holds it and sends it with each request,
/// so it doesn't depend on any node (docs/internals/sqlite-effects.md, "Connection state").
/// </summary>
internal sealed record ConnectionState
{
    /// <summary>The limit on <see cref="TotalChanges"/>, which leaves room to add a request's changes.</summary>
    internal const long TotalChangesMax = long.MaxValue / 2;

    private const int FutureMask = 3;
    private const int UnchangedFlag = 4;
    private const int MayEndFlag = 8;
    private const int FunctionsFlag = 16;

    /// <summary>The state of a new connection.</summary>
    internal static ConnectionState Initial { get; } = new();

    /// <summary>The value of <c>last_insert_rowid()</c>.</summary>
    internal long LastRowId { get; init; }

    /// <summary>The value of <c>changes()</c>.</summary>
    internal long Changes { get; init; }

    /// <summary>The value of <c>total_changes()</c>.</summary>
    internal long TotalChanges { get; init; }

    internal PragmaFlags Pragmas { get; init; }

    /// <summary>The temporary objects. Null if there are none or, in a response, if they are unchanged.</summary>
    internal TemporaryImage? Temporary { get; init; }

    /// <summary>In a request, the functions that its statements must not call, if any.</summary>
    internal ClientFunctions? Functions { get; init; }

    internal ConnectionFuture Future { get; init; }

    /// <summary>
    /// Whether the connection may end unannounced before any further use of its temporary objects. A commit then keeps
    /// them as usual, but is refused if a request without a connection couldn't discard them.
    /// </summary>
    internal bool MayEnd { get; init; }

    /// <summary>
    /// In a response, whether the request changed nothing. A client may read the end of a streamed result after later
    /// requests, and must not go back to the older values then. Clients must ignore the flag within a transaction.
    /// </summary>
    internal bool IsUnchanged { get; init; }

    internal bool HasTemporary => Temporary is { Objects.Count: > 0 };

    /// <summary>The number of bytes that <see cref="Write"/> produces.</summary>
    internal int Size =>
        1
        + SqlByteWriter.SizeOf((int)Pragmas)
        + sizeof(long)
        + SqlByteWriter.SizeOf(Changes)
        + SqlByteWriter.SizeOf(TotalChanges)
        + SqlByteWriter.SizeOfBlob(Temporary?.Bytes.Length ?? 0)
        + (Functions?.Size ?? 0);

    /// <summary>Decodes a state, which doesn't reference the input afterwards.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static ConnectionState Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SqlByteReader(bytes);
        long flags = reader.ReadNumber(
            "the flags of a connection",
            0,
            FutureMask | UnchangedFlag | MayEndFlag | FunctionsFlag
        );
        var state = new ConnectionState
        {
            Future = (ConnectionFuture)(flags & FutureMask),
            IsUnchanged = (flags & UnchangedFlag) != 0,
            MayEnd = (flags & MayEndFlag) != 0,
            Pragmas = (PragmaFlags)reader.ReadNumber("the pragmas of a connection", 0, PragmaDefinition.FlagsMax),
            LastRowId = reader.ReadInt64("a rowid"),
            Changes = reader.ReadNumber("a count of changes", 0, int.MaxValue),
            TotalChanges = reader.ReadNumber("a total of changes", 0, TotalChangesMax),
            Temporary = reader.ReadBlob("the length of temporary objects") is { IsEmpty: false } image
                ? TemporaryImage.Decode(image.Span)
                : null,
            Functions = (flags & FunctionsFlag) != 0 ? ClientFunctions.Read(ref reader) : null,
        };
        reader.ExpectEnd();
        return state;
    }

    internal byte[] Encode()
    {
        using var writer = new SqlByteWriter(Size);
        Write(writer);
        return writer.TakeArray();
    }

    internal void Write(SqlByteWriter writer)
    {
        writer.WriteNumber(
            (int)Future
                | (IsUnchanged ? UnchangedFlag : 0)
                | (MayEnd ? MayEndFlag : 0)
                | (Functions is null ? 0 : FunctionsFlag)
        );
        writer.WriteNumber((int)Pragmas);
        writer.WriteInt64(LastRowId);
        writer.WriteNumber(Changes);
        writer.WriteNumber(TotalChanges);
        writer.WriteBlob(Temporary is null ? default : Temporary.Bytes.Span);
        Functions?.Write(writer);
    }

    /// <summary>Returns the state after a query, a write or a call of a transaction.</summary>
    internal ConnectionState After(SqlAnswer answer) =>
        answer.Connection is { IsUnchanged: false } next
            ? next with
            {
                Future = Future,
                Temporary = TemporaryAfter(next),
            }
            : this;

    /// <summary>Returns the state after a transaction. As in SQLite, counters and pragmas survive a rollback.</summary>
    /// <param name="commit">The response to the commit; null if nothing was committed.</param>
    internal ConnectionState AfterTransaction(SqlAnswer? commit) =>
        this with
        {
            Pragmas = Pragmas & ~PragmaFlags.DeferForeignKeys,
            Temporary = TemporaryAfter(commit?.Connection),
        };

    private TemporaryImage? TemporaryAfter(ConnectionState? next) =>
        next?.Temporary is null ? Temporary
        : next.HasTemporary ? next.Temporary
        : null;
}
