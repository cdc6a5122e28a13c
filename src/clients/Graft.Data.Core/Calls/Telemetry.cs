using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using Graft.Client;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// Tracing and metrics that follow the OpenTelemetry semantic conventions for databases
/// (https://opentelemetry.io/docs/specs/semconv/db/).
/// </summary>
internal static class Telemetry
{
    /// <summary>The name of the activity source and the meter.</summary>
    internal const string Name = "Graft.Data";

    private const string System = "graft";

    private static readonly ActivitySource Source = new(Name);
    private static readonly Meter Meter = new(Name);

    private static readonly Histogram<double> Duration = Meter.CreateHistogram(
        "db.client.operation.duration",
        "s",
        "Duration of database commands.",
        advice: new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10],
        }
    );

    private static readonly BoundStatement[] Commit = BoundStatement.BindAll(StatementText.Split("COMMIT"), null);

    private static bool IsEnabled => Source.HasListeners() || Duration.Enabled;

    /// <summary>Runs a command, and records an activity and the duration if there are listeners.</summary>
    internal static ValueTask<AnswerPart[]> ExecuteAsync(
        Session session,
        BoundStatement[] statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    ) =>
        IsEnabled
            ? ObserveAsync(session, statements, isAtomic, timeout, cancellation)
            : session.ExecuteAsync(statements, isAtomic, timeout, cancellation);

    /// <summary>Commits the session's transaction, and records the commit like a <c>COMMIT</c> command.</summary>
    internal static Task CommitAsync(Session session, TimeSpan timeout) =>
        IsEnabled
            ? ObserveAsync(session, Commit, isAtomic: false, timeout, CancellationToken.None).AsTask()
            : session.CommitAsync(timeout);

    private static async ValueTask<AnswerPart[]> ObserveAsync(
        Session session,
        BoundStatement[] statements,
        bool isAtomic,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        RespondingNode responder = RespondingNode.Observe();
        string summary = Summary(statements);
        using Activity? activity = StartActivity(summary);
        Describe(activity, statements, summary);
        long began = Stopwatch.GetTimestamp();
        string? error = null;
        try
        {
            return await session.ExecuteAsync(statements, isAtomic, timeout, cancellation);
        }
        catch (Exception failed) when (RecordError(failed, activity, out error))
        {
            throw;
        }
        finally
        {
            BlockedCaller.Leave();
            NodeAddress server = responder.Address ?? session.Server ?? session.Cluster.Settings.Addresses[0];
            session.Server = server;
            activity?.SetTag("server.address", server.Host).SetTag("server.port", server.Port);
            var tags = new TagList
            {
                { "db.system.name", System },
                { "db.query.summary", summary },
                { "server.address", server.Host },
                { "server.port", server.Port },
            };
            if (session.Cluster.IsNamed)
            {
                activity?.SetTag("db.namespace", session.Cluster.Settings.Database);
                tags.Add("db.namespace", session.Cluster.Settings.Database);
            }

            if (error is not null)
            {
                tags.Add("error.type", error);
            }

            Duration.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, tags);
        }
    }

    // Listeners are application code, which may block on another call.
    private static Activity? StartActivity(string summary)
    {
        using BlockedCaller.Scope scope = BlockedCaller.Suspend();
        return Source.StartActivity(summary.Length > 0 ? summary : System, ActivityKind.Client);
    }

    private static bool RecordError(Exception failed, Activity? activity, out string error)
    {
        failed = FailureMap.CanMap(failed) ? FailureMap.Of(failed) : failed;
        error = failed is GraftSqlException sql
            ? sql.SqliteExtendedErrorCode.ToString(CultureInfo.InvariantCulture)
            : failed.GetType().FullName!;
        activity?.SetTag("error.type", error);
        if (failed is GraftSqlException)
        {
            activity?.SetTag("db.response.status_code", error);
        }

        activity?.SetStatus(ActivityStatusCode.Error, failed.Message);
        return true;
    }

    private static void Describe(Activity? activity, BoundStatement[] statements, string summary)
    {
        if (activity is not { IsAllDataRequested: true })
        {
            return;
        }

        activity.SetTag("db.system.name", System);
        activity.SetTag("db.query.summary", summary);
        activity.SetTag(
            "db.query.text",
            string.Join("; ", statements.Select(static each => WithoutValues(each.Text.Sql)))
        );
        if (statements is [var only])
        {
            activity.SetTag("db.operation.name", only.Text.Info.Keyword);
        }
        else
        {
            activity.SetTag("db.operation.batch.size", statements.Length);
        }
    }

    // Builds a low-cardinality summary of only the operations and their tables.
    private static string Summary(IReadOnlyList<BoundStatement> statements)
    {
        const int StatementsMax = 4;
        IEnumerable<StatementText> texts = statements.Take(StatementsMax).Select(static each => each.Text);
        return string.Join("; ", texts.Select(static text => $"{text.Info.Keyword} {FindTarget(text.Sql)}".Trim()));
    }

    // Returns the first name after a keyword that usually precedes a table, or an empty string.
    private static string FindTarget(string sql)
    {
        var tokens = new SqlCursor(Encoding.UTF8.GetBytes(sql));
        bool isExpected = false;
        while (tokens.Next() && !(isExpected && tokens.IsName && !tokens.Is("IF"u8) && !tokens.Is("OR"u8)))
        {
            isExpected =
                tokens.Is("FROM"u8)
                || tokens.Is("INTO"u8)
                || tokens.Is("UPDATE"u8)
                || tokens.Is("TABLE"u8)
                || tokens.Is("EXISTS"u8);
        }

        return tokens.Name;
    }

    // Replaces literals with placeholders, because they may contain secrets.
    private static string WithoutValues(string statement)
    {
        ReadOnlySpan<byte> sql = Encoding.UTF8.GetBytes(statement);
        var text = new StringBuilder(sql.Length);
        var tokens = new SqlCursor(sql);
        int at = 0;
        while (tokens.Next())
        {
            bool isValue =
                tokens.Kind is SqlTokenKind.Text or SqlTokenKind.Blob or SqlTokenKind.Number or SqlTokenKind.Illegal;
            text.Append(Encoding.UTF8.GetString(sql[at..(isValue ? tokens.Start : tokens.End)]))
                .Append(isValue ? "?" : "");
            at = tokens.End;
        }

        return text.ToString();
    }
}
