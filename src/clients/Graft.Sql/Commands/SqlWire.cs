using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Encodes requests and queries, and decodes their results, for use with a <c>GraftClient</c> or an embedded
/// <c>GraftGroup</c>.
/// </summary>
internal static class SqlWire
{
    /// <summary>Encodes a request as a command for a write.</summary>
    /// <param name="request">
    /// The request. A request whose only statement is <c>VACUUM</c> becomes a special command that runs outside any
    /// transaction.
    /// </param>
    /// <returns>
    /// The command. A command that exceeds the node's <c>NodeOptions.CommandBytesMax</c> must be sent with
    /// <see cref="SqlParts"/>.
    /// </returns>
    /// <exception cref="ArgumentOutOfRangeException">A budget or limit is below the allowed minimum.</exception>
    public static byte[] Encode(SqlRequest request) => SqlCommandCodec.Encode(request);

    /// <summary>Encodes a query for a read.</summary>
    /// <param name="query">The query. The time limit is rounded up to milliseconds.</param>
    /// <exception cref="ArgumentOutOfRangeException">A limit is below the allowed minimum.</exception>
    /// <exception cref="ArgumentException">A statement has an expected row count.</exception>
    public static byte[] Encode(SqlQuery query) => SqlQueryCodec.Encode(query);

    /// <summary>
    /// Encodes an account change as a command for a write. Decode the result with <see cref="DecodeAnswer"/>. If the
    /// change was rejected, <see cref="SqlAnswer.Refusal"/> gives the reason.
    /// </summary>
    public static byte[] Encode(AccountChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return SqlCommandCodec.Encode(change);
    }

    /// <summary>
    /// Encodes a command that sets the cluster's time zone. The time zone applies to all later statements and doesn't
    /// change stored values.
    /// </summary>
    /// <remarks>
    /// Send this command only if all members support it, which is the case if <c>SqliteStateMachine.TimeZone</c> isn't
    /// null.
    /// </remarks>
    public static byte[] Encode(SqlTimeZone zone)
    {
        ArgumentNullException.ThrowIfNull(zone);
        return SqlCommandCodec.Encode(zone, isFirst: false);
    }

    /// <summary>
    /// Encodes a command that sets whether <c>DROP TABLE</c> runs foreign key actions. The command is rejected until
    /// all members run a release that supports the setting.
    /// </summary>
    internal static byte[] EncodeDropTableCascade(bool isOn) =>
        [SqlFormat.Version, (byte)SqlCommandKind.DropTableCascade, isOn ? (byte)1 : (byte)0];

    /// <inheritdoc cref="ChangeRetention.EncodeCommand"/>
    internal static byte[] EncodeChangeRetention(ChangeRetention? retention) =>
        ChangeRetention.EncodeCommand(retention);

    /// <summary>Encodes a query for all accounts. Decode the result with <see cref="DecodeAccounts"/>.</summary>
    public static byte[] EncodeAccountsQuery() => SqlQueryCodec.EncodeAccounts();

    /// <summary>Decodes an account list. The verifiers of passwords and tokens are redacted.</summary>
    /// <exception cref="SqlFormatException">The bytes aren't an account list.</exception>
    public static AccountList DecodeAccounts(ReadOnlyMemory<byte> answer) => AccountCodec.Decode(answer);

    /// <summary>
    /// Returns the text of a command that has one statement and no parameters, or null for any other command. Intended
    /// for state machines that aren't databases but receive text in the same format.
    /// </summary>
    public static string? TextOfCommand(ReadOnlyMemory<byte> command)
    {
        try
        {
            return SqlCommandCodec.Decode(command) is { } request ? TextOf(request.Statements) : null;
        }
        catch (SqlFormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the text of a query that has one statement and no parameters, or null for any other query.
    /// </summary>
    public static string? TextOfQuery(ReadOnlyMemory<byte> query)
    {
        try
        {
            return TextOf(SqlQueryCodec.Decode(query).Statements);
        }
        catch (SqlFormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns whether a command requires an administrator, because it changes accounts, a cluster setting, or the SQL
    /// engine.
    /// </summary>
    public static bool IsForAdministrators(ReadOnlySpan<byte> command) =>
        ChangesAccounts(command)
        || (
            command is [SqlFormat.Version, var kind, ..]
            && (SqlCommandKind)kind
                is SqlCommandKind.Offer
                    or SqlCommandKind.Renew
                    or SqlCommandKind.TimeZone
                    or SqlCommandKind.DropTableCascade
                    or SqlCommandKind.Switch
                    or SqlCommandKind.ChangeRetention
                    or SqlCommandKind.ExpireChanges
                    or SqlCommandKind.Webhooks
                    or SqlCommandKind.Setting
                    or SqlCommandKind.Database
        );

    /// <summary>Returns whether a command changes accounts.</summary>
    public static bool ChangesAccounts(ReadOnlySpan<byte> command) =>
        command is [SqlFormat.Version, (byte)SqlCommandKind.Accounts, ..];

    /// <summary>Returns whether a query requires an administrator, because it reads the accounts.</summary>
    public static bool IsQueryForAdministrators(ReadOnlySpan<byte> query) => SqlQueryCodec.IsForAccounts(query);

    /// <summary>
    /// Returns whether a query is a call of an interactive transaction (see <see cref="SqlTransaction"/>). Such a call
    /// may write, so write permissions apply.
    /// </summary>
    public static bool IsQueryOfTransaction(ReadOnlySpan<byte> query) => SqlQueryCodec.IsForTransaction(query);

    /// <summary>
    /// Wraps a client's command so that it runs with at most an account's permissions, regardless of the user that the
    /// command specifies.
    /// </summary>
    public static byte[] CommandAs(string user, ReadOnlySpan<byte> command)
    {
        using var writer = new SqlByteWriter();
        SqlCommandCodec.WriteAs(writer, user);
        return [.. writer.Written, .. command];
    }

    /// <summary>Wraps a client's query so that it runs with at most an account's permissions.</summary>
    public static byte[] QueryAs(string user, ReadOnlySpan<byte> query)
    {
        using var writer = new SqlByteWriter();
        SqlQueryCodec.WriteAs(writer, user);
        return [.. writer.Written, .. query];
    }

    /// <summary>
    /// Prefixes a query with the client's user and address, which a node uses to share read connections fairly.
    /// </summary>
    /// <param name="user">The user.</param>
    /// <param name="address">The client's address.</param>
    /// <param name="query">
    /// The client's query. If the query already has such a prefix, the node rejects the query when running it.
    /// </param>
    public static byte[] QueryFrom(string user, string address, ReadOnlySpan<byte> query)
    {
        using var writer = new SqlByteWriter(
            2 + SqlByteWriter.SizeOfText(user) + SqlByteWriter.SizeOfText(address) + query.Length
        );
        SqlQueryCodec.WriteFrom(writer, user, address);
        query.CopyTo(writer.Take(query.Length));
        return writer.TakeArray();
    }

    /// <summary>Returns a command's result, provided that the result belongs to the given account.</summary>
    /// <remarks>
    /// Reusing a session sequence number returns the original result, even if another user sent the original command.
    /// </remarks>
    /// <returns>The result, or null if it belongs to another user.</returns>
    /// <exception cref="SqlFormatException">The bytes aren't a valid result.</exception>
    public static ReadOnlyMemory<byte>? AnswerFor(string user, ReadOnlyMemory<byte> answer)
    {
        ReadOnlyMemory<byte> inner = SqlAnswerCodec.ReadOwner(answer, out string? owner);
        return owner == user ? inner : (ReadOnlyMemory<byte>?)null;
    }

    /// <summary>Decodes the result of a request or query.</summary>
    /// <param name="answer">
    /// The encoded result. Must not be modified afterwards, because the decoded values reference these bytes.
    /// </param>
    /// <exception cref="SqlFormatException">
    /// The bytes aren't a valid result, or have an unsupported version.
    /// </exception>
    public static SqlAnswer DecodeAnswer(ReadOnlyMemory<byte> answer) => SqlAnswerCodec.Decode(answer);

    /// <summary>
    /// Returns a command's step budget (see <see cref="SqlRequest.StepBudget"/>), or 0 if the command doesn't contain
    /// one or runs no statements.
    /// </summary>
    /// <param name="command">The command. May be any bytes.</param>
    /// <param name="parts">
    /// For a multi-part request (see <see cref="SqlParts"/>), the log index that identifies the request. The first part
    /// contains the step budget, and the final command runs the request.
    /// </param>
    public static long StepBudgetOf(ReadOnlyMemory<byte> command, out LogIndex parts) =>
        StepBudgetOf(command, out parts, out _);

    /// <summary>Returns a command's step budget, and the <see cref="TransactionHead.IsCheap"/> of a commit.</summary>
    internal static long StepBudgetOf(ReadOnlyMemory<byte> command, out LogIndex parts, out bool isCheap)
    {
        (parts, isCheap) = (default, false);
        try
        {
            switch (SqlCommandCodec.ReadOwnKind(command, out ReadOnlyMemory<byte> body))
            {
                case SqlCommandKind.Statements:
                    return SqlCommandCodec.ReadHead(body, out _).StepBudget;
                case SqlCommandKind.Transaction:
                    TransactionHead head = TransactionCodec.ReadHead(body);
                    isCheap = head.IsCheap;
                    return head.StepBudget;
                case SqlCommandKind.LoadRun:
                    return Math.Min(Upload.ReadRun(body).StepBudget, SqlRequest.StepBudgetMax);
                case SqlCommandKind.PartsEnd:
                    parts = new LogIndex((ulong)CommandParts.ReadEnd(body));
                    return 0;
                case SqlCommandKind.Part
                    when CommandParts.ReadPart(body) is (var place, 0, var first)
                        && SqlCommandCodec.ReadOwnKind(first, out _)
                            is SqlCommandKind.Statements
                                or SqlCommandKind.Transaction:
                    parts = new LogIndex((ulong)place);
                    return StepBudgetOf(first, out _, out isCheap);
                default:
                    return 0;
            }
        }
        catch (SqlFormatException)
        {
            // The command will be rejected when it is applied.
            return 0;
        }
    }

    /// <summary>Formats a command's parameter values for display in a log, as one list per statement.</summary>
    /// <param name="command">The command. May be any bytes.</param>
    /// <param name="lengthMax">The length in bytes at which text and blob values are truncated.</param>
    public static IReadOnlyList<IReadOnlyList<string>> DescribeValues(ReadOnlyMemory<byte> command, int lengthMax)
    {
        try
        {
            return SqlCommandCodec.Decode(command) is { } request
                ?
                [
                    .. request.Statements.Select(statement =>
                        (IReadOnlyList<string>)
                            [.. statement.Parameters.Select(parameter => Describe(parameter, lengthMax))]
                    ),
                ]
                : [];
        }
        catch (SqlFormatException)
        {
            return [];
        }
    }

    private static string Describe(SqlParameter parameter, int lengthMax)
    {
        SqlValue value = parameter.Value;
        bool isLong = value.Kind is SqlValueKind.Text or SqlValueKind.Blob && value.Bytes.Length > lengthMax;
        string text =
            !isLong ? value.ToString()
            : value.Kind == SqlValueKind.Text ? $"{SqlValue.FromText(value.Bytes[..lengthMax])}…"
            : $"{SqlValue.FromBlob(value.Bytes[..lengthMax])}…";
        return parameter.Name is { } name ? $"{name}={text}" : text;
    }

    /// <summary>Describes a command for display in a log, as SQL text where possible. Accepts any bytes.</summary>
    public static string Describe(ReadOnlyMemory<byte> command) => Describe(command, includeUser: true);

    /// <summary>Describes a command, optionally without the user whose permissions apply.</summary>
    internal static string Describe(ReadOnlyMemory<byte> command, bool includeUser)
    {
        command = CommandSender.Strip(command);
        try
        {
            if (SqlCommandCodec.Decode(command) is { } request)
            {
                string sql = string.Join(
                    "; ",
                    request.Statements.Select(static statement => statement.Sql.Trim().TrimEnd(';'))
                );
                return includeUser && request.User is { } user ? $"{sql} (as {user})" : sql;
            }

            return SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body) switch
            {
                SqlCommandKind.Transaction => DescribeTransaction(body),
                SqlCommandKind.As when SqlCommandCodec.ReadOwnKind(command, out body) == SqlCommandKind.Transaction =>
                    DescribeTransaction(body) + (includeUser ? " (as an account)" : ""),
                SqlCommandKind.As when CommandParts.Are(SqlCommandCodec.ReadOwnKind(command, out _)) =>
                    "part of a multi-part request" + (includeUser ? " (as an account)" : ""),
                SqlCommandKind.LoadBegin => "begin upload of a database or SQL script",
                SqlCommandKind.LoadPiece => "upload chunk",
                SqlCommandKind.LoadRun => "run uploaded SQL script",
                SqlCommandKind.PartsBegin => "begin multi-part request",
                SqlCommandKind.Part => "part of a multi-part request",
                SqlCommandKind.PartsEnd => "run multi-part request",
                SqlCommandKind.LoadEnd => "replace all data with the uploaded database",
                SqlCommandKind.Agree => "set initial SQLite version",
                SqlCommandKind.Offer => "announce a node's SQLite version",
                SqlCommandKind.Switch => "switch to effects replication",
                SqlCommandKind.ChangeRetention => body.IsEmpty
                    ? "turn row changes off"
                    : "set retention of row changes",
                SqlCommandKind.Optimize => "update the query planner's statistics",
                SqlCommandKind.ExpireChanges => "delete expired row changes",
                SqlCommandKind.Webhooks => "change a webhook or record its progress",
                SqlCommandKind.Setting when ExtensionList.ReadCommand(body, allowsDeclarations: true) is { } list =>
                    $"set extensions to {list}",
                SqlCommandKind.Setting when DefaultMaxSize.ReadCommand(body) is { } bytes =>
                    FormattableString.Invariant($"set {DefaultMaxSize.Key} to {bytes}"),
                SqlCommandKind.Setting
                    when ClusterSetting.ReadCommand(body, ruleSet: int.MaxValue) is var (setting, value) =>
                    $"set {setting.Key} to {ClusterSetting.Format(value)}",
                SqlCommandKind.Database => DatabaseChange.Read(body).Describe(),
                SqlCommandKind.Renew => "switch SQLite version",
                SqlCommandKind.TimeZone => $"set time zone to {SqlCommandCodec.ReadTimeZone(body, out bool isFirst)}"
                    + (isFirst ? " unless already set" : ""),
                SqlCommandKind.DropTableCascade =>
                    $"set drop-table-cascade to {(SqlCommandCodec.ReadDropTableCascade(body) ? "on" : "off")}",
                _ => "change users or tokens",
            };
        }
        catch (SqlFormatException exception)
        {
            return $"unknown or malformed command: {exception.Message}";
        }
    }

    /// <summary>
    /// Returns the user whose permissions a command runs with. Null if the command has full access or the bytes aren't
    /// a command.
    /// </summary>
    /// <param name="command">The command. May be any bytes.</param>
    internal static string? UserOf(ReadOnlyMemory<byte> command)
    {
        command = CommandSender.Strip(command);
        try
        {
            return SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.As
                ? SqlCommandCodec.ReadAs(body, out _)
                : null;
        }
        catch (SqlFormatException)
        {
            return null;
        }
    }

    private static string DescribeTransaction(ReadOnlyMemory<byte> body)
    {
        if (CommitHandle.Is(body.Span))
        {
            return "commit a large transaction";
        }

        var texts = new List<string> { "BEGIN" };
        foreach (TransactionCall call in TransactionCodec.Read(body, out _))
        {
            if (!call.Body.IsEmpty)
            {
                SqlCommandCodec.ReadHead(call.Body, out SqlItemReader items);
                texts.AddRange(SqlItems.Read(ref items).Select(static statement => statement.Sql.Trim().TrimEnd(';')));
            }
        }

        return string.Join("; ", [.. texts, "COMMIT"]);
    }

    private static string? TextOf(IReadOnlyList<SqlStatement> statements) =>
        statements is [{ Parameters.Count: 0, Sql: var text }] ? text : null;
}
