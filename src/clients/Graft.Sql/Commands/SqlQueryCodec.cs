namespace Graft.Sqlite;

/// <summary>Encodes and decodes queries (docs/internals/sql-format.md, <i>Queries</i>).</summary>
internal static class SqlQueryCodec
{
    private const byte Statements = 1;
    private const byte As = 2;
    private const byte Accounts = 3;

    // The principal that a query runs for. A node adds this prefix before running a query locally, and clients must not
    // send it.
    private const byte From = 4;

    // A call of an interactive transaction (RemoteCall).
    private const byte Transaction = 5;

    // Kind 6 is a ChangeQuery.

    // Names the database of a graft run application. This prefix directly precedes the statements.
    private const byte In = 7;

    // The largest value that fits in a TimeSpan.
    private const long MillisecondsMax = long.MaxValue / TimeSpan.TicksPerMillisecond;

    internal static byte[] Encode(SqlQuery query)
    {
        Check(query);
        long milliseconds = Math.Min(MillisecondsMax, 1 + ((query.TimeMax.Ticks - 1) / TimeSpan.TicksPerMillisecond));
        int size =
            3
            + SqlByteWriter.SizeOf(milliseconds)
            + SqlByteWriter.SizeOf(query.RowsMax)
            + SqlByteWriter.SizeOf(query.AnswerBytesMax)
            + (query.User is null ? 0 : 2 + SqlByteWriter.SizeOfText(query.User))
            + (query.Database is null ? 0 : 2 + SqlByteWriter.SizeOfText(query.Database))
            + (
                query.Asker is not var (from, place)
                    ? 0
                    : 2 + SqlByteWriter.SizeOfText(from) + SqlByteWriter.SizeOfText(place)
            );
        using var writer = new SqlByteWriter(
            checked(size + SqlItems.SizeOf(query.Statements, connection: query.Connection))
        );
        if (query.Asker is var (name, address))
        {
            WriteFrom(writer, name, address);
        }

        if (query.User is { } user)
        {
            WriteAs(writer, user);
        }

        if (query.Database is { } database)
        {
            writer.Write(SqlFormat.Version);
            writer.Write(In);
            writer.WriteText(database);
        }

        writer.Write(SqlFormat.Version);
        writer.Write(Statements);
        writer.Write(query.BindStrictly ? SqlFormat.BindStrictly : (byte)0);
        writer.WriteNumber(milliseconds);
        writer.WriteNumber(query.RowsMax);
        writer.WriteNumber(query.AnswerBytesMax);
        SqlItems.Write(writer, query.Statements, connection: query.Connection);
        return writer.TakeArray();
    }

    /// <summary>Prepares an in-process query for a read connection.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A limit is below the allowed minimum.</exception>
    /// <exception cref="ArgumentException">A statement has an expected row count.</exception>
    internal static ReaderQuery ForReader(SqlQuery query)
    {
        Check(query);
        using var items = new SqlByteWriter(SqlItems.SizeOf(query.Statements, connection: query.Connection));
        SqlItems.Write(items, query.Statements, connection: query.Connection);
        return new ReaderQuery(
            query.Asker is var (name, address) ? new QueryPrincipal(name, address) : QueryPrincipal.Own,
            query.User,
            new SqlQueryHead(query.BindStrictly, query.TimeMax, query.RowsMax, query.AnswerBytesMax),
            items.TakeArray()
        );
    }

    /// <summary>Prepares an encoded query for a read connection.</summary>
    /// <param name="query">The query returned by <see cref="ReadFrom"/>.</param>
    /// <param name="asker">The principal returned by <see cref="ReadFrom"/>.</param>
    /// <exception cref="SqlFormatException">
    /// The header is malformed. The items are validated later, by the read connection.
    /// </exception>
    internal static ReaderQuery ForReader(ReadOnlyMemory<byte> query, QueryPrincipal asker)
    {
        SqlQueryHead head = ReadHead(ReadAs(query, out string? user), out SqlByteReader items);
        return new ReaderQuery(asker, user, head, items.Rest);
    }

    /// <summary>Prepares an encoded query that may name a database.</summary>
    /// <exception cref="SqlFormatException">The header is malformed.</exception>
    internal static ReaderQuery ForReader(ReadOnlyMemory<byte> query, QueryPrincipal asker, out string? database)
    {
        (query, database) = (ReadAs(query, out string? user), null);
        if (query.Span is [SqlFormat.Version, In, ..])
        {
            var reader = new SqlByteReader(query[2..]);
            database = reader.ReadText("the length of a database name");
            query = reader.Rest;
        }

        SqlQueryHead head = ReadHead(query, out SqlByteReader items);
        return new ReaderQuery(asker, user, head, items.Rest);
    }

    /// <summary>Encodes a query for the account list.</summary>
    internal static byte[] EncodeAccounts() => [SqlFormat.Version, Accounts];

    internal static bool IsForAccounts(ReadOnlySpan<byte> query) => query is [SqlFormat.Version, Accounts];

    internal static bool IsOfStatements(ReadOnlySpan<byte> query) => query is [SqlFormat.Version, Statements or In, ..];

    internal static bool IsForTransaction(ReadOnlySpan<byte> query) => query is [SqlFormat.Version, Transaction, ..];

    /// <summary>Writes the prefix of a transaction call.</summary>
    internal static void WriteTransactionHead(SqlByteWriter writer)
    {
        writer.Write(SqlFormat.Version);
        writer.Write(Transaction);
    }

    /// <summary>Writes the prefix that makes a query run with an account's permissions.</summary>
    internal static void WriteAs(SqlByteWriter writer, string user)
    {
        writer.Write(SqlFormat.Version);
        writer.Write(As);
        writer.WriteText(user);
    }

    /// <summary>Writes the outermost prefix: the user and address that the query runs for.</summary>
    internal static void WriteFrom(SqlByteWriter writer, string user, string address)
    {
        writer.Write(SqlFormat.Version);
        writer.Write(From);
        writer.WriteText(user);
        writer.WriteText(address);
    }

    /// <summary>Strips the principal prefix and returns the inner query.</summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static ReadOnlyMemory<byte> ReadFrom(ReadOnlyMemory<byte> query, out QueryPrincipal asker)
    {
        asker = QueryPrincipal.Own;
        if (query.Span is not [SqlFormat.Version, From, ..])
        {
            return query;
        }

        var reader = new SqlByteReader(query[2..]);
        asker = new QueryPrincipal(
            reader.ReadText("the length of a username"),
            reader.ReadText("the length of an address")
        );
        return query[^reader.Remaining..];
    }

    /// <summary>
    /// Strips the account prefix and returns the inner query. The user is null if the query may read everything.
    /// </summary>
    /// <exception cref="SqlFormatException">The data is malformed.</exception>
    internal static ReadOnlyMemory<byte> ReadAs(ReadOnlyMemory<byte> query, out string? user)
    {
        user = null;
        if (query.Span is not [SqlFormat.Version, As, ..])
        {
            return query;
        }

        var reader = new SqlByteReader(query[2..]);
        user = reader.ReadText("the length of a username");
        return query[^reader.Remaining..];
    }

    /// <exception cref="SqlFormatException">The query is malformed or unknown.</exception>
    internal static SqlQuery Decode(ReadOnlyMemory<byte> query)
    {
        query = ReadAs(ReadFrom(query, out _), out string? user);
        SqlQueryHead head = ReadHead(query, out SqlByteReader reader);
        var items = new SqlItemReader(reader);
        ConnectionState? connection = ConnectionParameter.Read(items);
        return new SqlQuery(SqlItems.Read(ref items))
        {
            TimeMax = head.TimeMax,
            RowsMax = head.RowsMax,
            AnswerBytesMax = head.AnswerBytesMax,
            BindStrictly = head.BindStrictly,
            User = user,
            Connection = connection,
        };
    }

    // Leaves the reader positioned before the items.
    private static SqlQueryHead ReadHead(ReadOnlyMemory<byte> query, out SqlByteReader reader)
    {
        reader = new SqlByteReader(query);
        byte kind = reader.ReadVersionAndKind("a query");
        if (kind == In)
        {
            throw new SqlFormatException("Only a node of graft run has named databases. Omit the database's name.");
        }

        if (kind != Statements)
        {
            throw new SqlFormatException($"Expected a query of kind {Statements}, found kind {kind}.", isUnknown: true);
        }

        int flags = reader.ReadByte("the flags of a query");
        if ((flags & ~SqlFormat.BindStrictly) != 0)
        {
            throw new SqlFormatException($"Expected valid query flags, found 0x{flags:x2}.");
        }

        return new SqlQueryHead(
            flags != 0,
            TimeSpan.FromMilliseconds(reader.ReadNumber("a time limit", 1, MillisecondsMax), 0),
            (int)reader.ReadNumber("a row limit", 1, int.MaxValue),
            (int)reader.ReadNumber("a result size limit", SqlFormat.AnswerBytesMin, int.MaxValue)
        );
    }

    private static void Check(SqlQuery query)
    {
        ArgumentNullException.ThrowIfNull(query);
        SqlFormat.CheckAtLeast(query.TimeMax.Ticks, 1);
        SqlFormat.CheckAtLeast(query.RowsMax, 1);
        SqlFormat.CheckAtLeast(query.AnswerBytesMax, SqlFormat.AnswerBytesMin);
        if (query.Statements.Any(static statement => statement.ExpectedRowCount is not null))
        {
            throw new ArgumentException(
                "A query must not specify ExpectedRowCount. Send the statement as a write instead.",
                nameof(query)
            );
        }
    }
}
