using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The request types of Hrana, libSQL's protocol.</summary>
internal enum HranaKind
{
    None,
    OpenStream,

    /// <summary>Named <c>close</c> over HTTP.</summary>
    CloseStream,
    Execute,
    Batch,
    OpenCursor,
    CloseCursor,
    FetchCursor,
    Sequence,
    Describe,
    StoreSql,
    CloseSql,
    GetAutocommit,

    // Graft's additions for drivers.
    OpenSession,
    Outcome,
    ExecuteMany,
    Split,
}

/// <summary>A request on a stream. Fields that don't apply to the request type are zero or null.</summary>
/// <param name="Kind">The request type.</param>
internal sealed record HranaRequest(HranaKind Kind)
{
    /// <summary>The stream id, over WebSocket.</summary>
    internal int StreamId { get; init; }

    internal int CursorId { get; init; }

    /// <summary>The maximum number of cursor entries to fetch.</summary>
    internal long EntriesMax { get; init; }

    /// <summary>
    /// The SQL text or its ID, for <c>sequence</c>, <c>describe</c>, <c>store_sql</c> and <c>close_sql</c>.
    /// </summary>
    internal HranaText Text { get; init; }

    /// <summary>The statement of <c>execute</c>.</summary>
    internal HranaStatement? Statement { get; init; }

    /// <summary>The steps of a batch, or the rows of <c>execute_many</c> as steps without SQL.</summary>
    internal IReadOnlyList<HranaStep> Steps { get; init; } = [];

    /// <summary>The key that <c>outcome</c> looks up.</summary>
    internal WriteKey? Key { get; init; }

    /// <summary>Returns whether repeating the request could change data.</summary>
    /// <param name="hasState">
    /// Whether earlier pipelines may have left writes or stored texts. If not, each text is checked where it is stored.
    /// </param>
    internal bool MayWrite(bool hasState) =>
        Kind is not (HranaKind.Describe or HranaKind.CloseSql)
        && Steps
            .Select(static step => step.Statement.Text)
            .Append(Statement?.Text ?? Text)
            .Any(text => text.Sql is { } sql ? KeyedSql.MayWrite(sql.Span, hasState) : hasState && text.Id is not null);

    /// <summary>Whether the request begins a transaction without ending it. Stored texts must be resolved.</summary>
    internal bool LeavesTransactionOpen() =>
        Kind != HranaKind.Describe
        && Steps
            .Select(static step => step.Statement.Text)
            .Append(Statement?.Text ?? Text)
            .SelectMany(static text => text.Sql is { } sql ? SqlStatement.FromUtf8(sql).Split() : [])
            .Select(static statement => StatementInfo.Of(statement.Sql))
            .Where(static info => info.IsControl)
            .Select(static info => info.Kind is StatementKind.Begin or StatementKind.Savepoint)
            .LastOrDefault();
}

/// <summary>A SQL text, given either inline or by the ID from an earlier <c>store_sql</c> request.</summary>
/// <param name="Sql">The text as valid UTF-8, or null if absent.</param>
/// <param name="Id">The id of the stored text, or null if absent.</param>
internal readonly record struct HranaText(ReadOnlyMemory<byte>? Sql, int? Id);

/// <summary>A statement with arguments.</summary>
/// <param name="Text">The SQL text.</param>
/// <param name="Positional">The values of parameters 1, 2, 3 and so on.</param>
/// <param name="Named">Values by parameter name. The name's prefix character is optional.</param>
/// <param name="WantsRows">Whether the client wants the result rows.</param>
internal sealed record HranaStatement(
    HranaText Text,
    IReadOnlyList<SqlValue> Positional,
    IReadOnlyList<(string Name, SqlValue Value)> Named,
    bool WantsRows
)
{
    /// <summary>Whether a named value without a parameter is ignored instead of being an error.</summary>
    internal bool AllowsUnusedNames { get; init; }
}

/// <summary>A step of a batch.</summary>
/// <param name="Condition">The condition under which the step runs, or null to always run.</param>
/// <param name="Statement">The statement.</param>
internal sealed record HranaStep(HranaCondition? Condition, HranaStatement Statement);

/// <summary>The request body of <c>/v2/pipeline</c> and <c>/v3/pipeline</c>.</summary>
/// <param name="Baton">Identifies the stream. Null opens a new one.</param>
/// <param name="Requests">The requests, in execution order.</param>
internal sealed record HranaPipeline(string? Baton, IReadOnlyList<HranaRequest> Requests)
{
    /// <summary>A driver's <see cref="DriverState"/>.</summary>
    internal string? State { get; init; }

    /// <summary>The key of a driver's write or commit.</summary>
    internal WriteKey? Key { get; init; }

    /// <inheritdoc cref="RequestFrame.LockTimeout"/>
    internal TimeSpan? LockTimeout { get; init; }

    /// <inheritdoc cref="HranaRequest.MayWrite"/>
    internal bool MayWrite(bool hasState) => Requests.Any(each => each.MayWrite(hasState));
}

/// <summary>A WebSocket message: either a request or a <c>hello</c>, which authenticates.</summary>
/// <param name="Id">The request id, which the response repeats.</param>
/// <param name="Request">Null for <c>hello</c>.</param>
/// <param name="Token">The <c>jwt</c> field of <c>hello</c>.</param>
internal sealed record HranaMessage(int Id, HranaRequest? Request, string? Token = null);
