using static Graft.Server.OptionRule;
using static Graft.Server.QueryOption;

namespace Graft.Server;

/// <summary>The options of the routes that run SQL or return its results.</summary>
internal static class SqlRouteOptions
{
    private static readonly OptionRule OutsideTransaction = Excludes("tx");
    private static readonly OptionRule AtBegin = Requires("tx", "begin");

    private static readonly QueryOption Typing = Choice(
        "typing",
        ["rqlite", "lossless"],
        "`lossless` returns [values](../server/http-api.md#values) exactly as they are stored. `rqlite` converts "
            + "dates, and stores a string such as `x'41'` as a blob."
    ) with
    {
        Example = "lossless",
    };

    private static readonly QueryOption Timings = Flag("timings", "Include the duration of the request.");

    private static readonly QueryOption Sql = Text("q", "The SQL.") with { IsRequired = true, Example = "SELECT 1" };

    private static readonly QueryOption TimeLimit = Duration(
        "time_limit",
        "10m",
        "[More time](../server/long-running-work.md#ask-for-more-time) than the cluster's "
            + "`write-time-limit`, up to `1h`."
    );

    private static readonly QueryOption StepBudget = Count(
        "step_budget",
        "The [work limit in SQLite steps](limits.md#write-limits). A write with a limit above the "
            + "default waits in a separate queue for expensive writes, even if it needs few steps."
    );

    private static readonly QueryOption Level = Choice(
        "level",
        ["linearizable", "strong", "weak", "lease", "none", "auto"],
        "The [read consistency](../concepts/reads.md): `linearizable` (the default) or `strong`, `weak` or `lease` "
            + "(a lease read), or `none` (a stale read). `auto` means `linearizable` on a voter and `none` on other "
            + "nodes."
    );

    private static readonly QueryOption MinIndex = new(
        "min_index",
        OptionKind.Index,
        "Wait until the node has applied this log index. To read your own write, pass the value of the "
            + "`X-Graft-Index` header from that write's response. If you omit `level`, the node reads its "
            + "local data, which may lack the writes after that index."
    );

    // The options that AnswerForm reads.
    private static readonly QueryOption[] Form =
    [
        Flag("associative", "Return rows as objects instead of arrays."),
        Flag("all_results", "Return a result for every statement of a script, not only for the last."),
        Typing,
        Flag("blob_array", "Return blobs as arrays of numbers instead of base64.") with
        {
            Rule = Excludes("typing", "lossless"),
        },
        Flag("qualify_columns", "Prefix column names with their table, as in `todo.id`."),
        Choice(
            "errors",
            ["v1", "v2"],
            "With `v2`, a failed statement in `results` also has rqlite's `error_v2`, with the message and SQLite's "
                + "result codes."
        ),
    ];

    private static readonly QueryOption[] Response =
    [
        .. Form,
        Choice(
            "format",
            ["json", "ndjson"],
            "Stream one line per row, for large results. `Accept: application/x-ndjson` has the same effect."
        ) with
        {
            Example = "ndjson",
        },
        Flag("raft_index", "Include the log index of the write, or of the state that was read."),
        Timings,
        RouteOptions.Redirect,
        RouteOptions.Retries,
    ];

    // Graft doesn't rewrite SQL.
    private static readonly QueryOption[] Rewriting = [Ignored("norwrandom"), Ignored("norwtime"), Ignored("noparse")];

    private static readonly QueryOption[] Statements =
    [
        // rqlite-js sends "atomic" for the same purpose.
        Flag("transaction", "Apply all statements or none.") with
        {
            Aliases = ["atomic"],
        },
        Flag("strict", "Fail an item with surplus positional values even if its SQL has no `?`."),
        Text(
            "tx",
            "Run the statements in the [interactive transaction](../server/transactions.md#over-http) with "
                + "this ID. In a `POST` request, `tx=begin` begins a transaction."
        ),
        Flag("commit", "Commit the transaction if all statements succeed.") with
        {
            Rule = Requires("tx"),
        },
        .. Response,
        .. Rewriting,
    ];

    // The options of a new interactive transaction, except time_limit.
    private static readonly QueryOption[] Beginning =
    [
        Flag("readonly", "A statement that writes ends the transaction with an error."),
        Flag(
            "lock",
            "Acquire the [write lock](../server/transactions.md#the-write-lock) now, like `BEGIN IMMEDIATE`, "
                + "instead of at the first write."
        ),
        Flag("optimistic", "Never acquire the write lock, like `BEGIN CONCURRENT`. Conflicts with `lock`."),
        Duration("idle", "1m", "The idle timeout, after which the transaction is rolled back. The default is 30s."),
    ];

    private static readonly QueryOption[] InlineBeginning =
    [
        .. Beginning.Select(static each => each with { Rule = AtBegin }),
    ];

    private static readonly QueryOption[] Writing =
    [
        TimeLimit with
        {
            Rule = new("tx", static tx => tx is null or "begin", "can't be changed after the transaction has begun"),
        },
        StepBudget with
        {
            Rule = OutsideTransaction,
        },
    ];

    private static readonly QueryOption[] Reading =
    [
        Level,
        Duration(
            "freshness",
            "5s",
            "With `level=none`, the maximum staleness. If the data is older, the response has status 200, no "
                + "results and the `error` `stale read`."
        ) with
        {
            Rule = OutsideTransaction,
        },
        MinIndex with
        {
            Rule = OutsideTransaction,
        },
        Count("max_rows", "The [maximum number of rows](limits.md#read-limits) in the result.") with
        {
            Rule = OutsideTransaction,
        },
        Count("max_bytes", "The [maximum size](limits.md#read-limits) of the result.") with
        {
            Rule = OutsideTransaction,
        },
        Duration("db_timeout", "5s", "The [time limit for a statement](limits.md#read-limits).") with
        {
            Rule = OutsideTransaction,
        },
        Duration("linearizable_timeout", "5s", "Replaces `timeout` for a linearizable read."),
        Ignored("freshness_strict") with
        {
            Rule = Requires("freshness"),
        },
    ];

    internal static OptionTable Execute { get; } =
        new([
            .. Statements,
            .. Writing,
            Flag("queue", "Respond immediately and [write later](../server/http-api.md#queued-writes).") with
            {
                Rule = OutsideTransaction,
            },
            Flag("wait", "With `queue`, respond only after the write is committed."),
            Flag("noleader", "With `queue`, accept the write even if the node knows no leader."),
            .. InlineBeginning,
            // gorqlite and rqlite-js send the connection's level with writes too.
            Ignored("level", OptionKind.Choice) with
            {
                Choices = Level.Choices,
            },
            Ignored("db_timeout", OptionKind.Duration),
        ]);

    internal static OptionTable QueryInUrl { get; } =
        // SQL in a URL has no values.
        new([Sql, .. Reading, .. Statements.Select(static each => each.Name == "strict" ? Ignored(each.Name) : each)]);

    internal static OptionTable Query { get; } =
        new([.. Reading, .. Statements, .. InlineBeginning, TimeLimit with { Rule = AtBegin }]);

    internal static OptionTable Request { get; } = new([.. Reading, .. Statements, .. Writing, .. InlineBeginning]);

    internal static OptionTable Load { get; } = new([TimeLimit, StepBudget, .. Response, .. Rewriting]);

    internal static OptionTable Boot { get; } = new(Timings);

    internal static OptionTable RewriteInUrl { get; } = new([Sql, .. Rewriting, Ignored("timings")]);

    internal static OptionTable Rewrite { get; } = new([Typing, .. Rewriting, Ignored("timings")]);

    internal static OptionTable Begin { get; } =
        new([
            .. Beginning,
            TimeLimit,
            Duration(
                "timeout",
                "30s",
                "How long to wait for the write lock. A later request can pass its own. After a timeout, the status "
                    + "is 503, and the request has no effect."
            ),
        ]);

    internal static OptionTable End { get; } =
        new(Text("tx", "The transaction ID that was returned when the transaction began.") with { IsRequired = true });

    internal static OptionTable Outcome { get; } =
        new([
            Text("entry", "`TERM.INDEX`, from the `X-Graft-Write` header."),
            Text("origin", "Identifies the entry's cluster, from the X-Graft-Write header."),
            Text("session", "The session ID."),
            Text("sequence", "The write's sequence number in the session."),
            Flag("commit", "Omit the results, because the write was a commit. From the `X-Graft-Write` header."),
            .. Form,
        ]);

    internal static OptionTable Schema { get; } =
        new(
            Flag("sizes", "Also count rows and estimate sizes. This can take seconds on a large database."),
            Level,
            Duration("freshness", "5s", "With `level=none`, the maximum staleness. Older data returns status 503."),
            MinIndex
        );

    internal static OptionTable Script { get; } =
        new(
            Duration("time_limit", "10m", "How long the script may keep other writes of a database waiting, up to 1h.")
        );
}
