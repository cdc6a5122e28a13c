using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A script for many databases: the write that each of them gets, and the meaning of its response.</summary>
/// <param name="Sql">The script.</param>
internal sealed record DatabaseScript(SqlStatement Sql)
{
    /// <summary>Describes the valid values of <see cref="UserVersion"/>.</summary>
    internal const string VersionSyntax = "an integer from 1 to 2147483647";

    // The position of the script in a request that checks the version.
    private const int GuardedItem = 2;

    /// <summary>The <c>user_version</c> that the script migrates to from the previous one; null for no check.</summary>
    internal int? UserVersion { get; init; }

    /// <inheritdoc cref="SqlRequest.IsDryRun"/>
    internal bool IsDryRun { get; init; }

    /// <summary>Whether the databases run one at a time, up to the first one in which the script fails.</summary>
    internal bool StopsOnError { get; init; }

    /// <inheritdoc cref="SqlRequest.TimeLimit"/>
    internal TimeSpan TimeLimit { get; init; }

    /// <summary>Whether a second run has no effect on a database in which the first one succeeded.</summary>
    internal bool IsRepeatable => UserVersion is not null || IsDryRun;

    /// <summary>The reason why the script must not run, or null.</summary>
    internal string? Problem =>
        UserVersion is not null && Sql.Split().Count == 0
            ? "the script has no statements, but would raise user_version; to only raise it, run SELECT 1"
            : null;

    /// <summary>Creates the write. It is atomic, so of two concurrent runs only one passes the version check.</summary>
    internal SqlRequest ToRequest() =>
        new(
            UserVersion is { } version
                ?
                [
                    new("PRAGMA user_version"),
                    new(Format($"SELECT 1 FROM pragma_user_version WHERE user_version = {version - 1}"))
                    {
                        ExpectedRowCount = 1,
                    },
                    Sql,
                    new(Format($"PRAGMA user_version = {version}")),
                ]
                : [Sql]
        )
        {
            AllOrNothing = true,
            IsDryRun = IsDryRun,
            TimeLimit = TimeLimit,
            AnswerBytesMax = int.MaxValue,
        };

    /// <summary>Interprets a database's response to <see cref="ToRequest"/>.</summary>
    internal ScriptResult ResultOf(string database, SqlAnswer answer, LogIndex index)
    {
        if (
            UserVersion is { } version
            && answer is { Refusal: null, Results: [SqlRows read, SqlFailure { RowCountMismatch: not null }] }
        )
        {
            long found = read[0][0].Integer;
            return found >= version
                ? new(database, ScriptOutcome.Current)
                : new(
                    database,
                    ScriptOutcome.Failed,
                    Format($"user_version is {found}, but must be {version - 1}; run the earlier migrations first")
                );
        }

        return answer.FirstFailure switch
        {
            null => new(database, ScriptOutcome.Succeeded) { Index = index },
            { Code: ResultCode.DryRun } => new(database, ScriptOutcome.Succeeded),

            // Earlier rule sets refuse a dry run as malformed, with no code of its own.
            { Item: SqlFailure.OfRequest, Code: ResultCode.Error } refusal when IsDryRun => new(
                database,
                ScriptOutcome.Failed,
                $"{refusal.Message} (during an upgrade, a dry run fails until all nodes are upgraded)"
            ),
            var failure => new(database, ScriptOutcome.Failed, failure.Message)
            {
                Statement = FindStatement(answer, failure),
            },
        };
    }

    /// <summary>Corrects the result of a call that failed: a dry run never has an effect.</summary>
    internal ScriptResult OfFailedCall(ScriptResult result) =>
        IsDryRun ? result with { Outcome = ScriptOutcome.Failed, Lookup = null } : result;

    /// <summary>Counts the outcomes, and says so if they are those of a dry run.</summary>
    internal string Summarize(IReadOnlyList<ScriptResult> results) =>
        IsDryRun ? $"dry run: {ScriptRun.Summarize(results)}; nothing was changed" : ScriptRun.Summarize(results);

    /// <summary>Returns whether the run has certainly changed no database.</summary>
    internal bool HadNoEffect(ScriptResult[] results) =>
        IsDryRun || Array.TrueForAll(results, static each => each.IsRemaining || each.Outcome == ScriptOutcome.Current);

    /// <inheritdoc cref="ScriptRun.ToJson"/>
    internal JsonObject ToJson(IReadOnlyList<ScriptResult> results)
    {
        JsonObject report = ScriptRun.ToJson(results);
        if (IsDryRun)
        {
            report["dry_run"] = true;
        }

        return report;
    }

    private static string Format(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private FailedStatement? FindStatement(SqlAnswer answer, SqlFailure failure) =>
        failure.Item == (UserVersion is null ? 0 : GuardedItem)
            ? FailedStatement.Find(Sql, answer.Results.Count(each => each.Item == failure.Item) - 1)
            : null;
}
