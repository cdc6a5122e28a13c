using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary><c>POST /api/v1/databases/execute</c> runs a script in a transaction on each database.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="logins">The default database's logins.</param>
/// <param name="find">Returns a database's operations; null once it has been closed.</param>
/// <param name="closing">Canceled when the node stops.</param>
internal sealed class ScriptApi(
    ClusterView cluster,
    HttpLogins logins,
    Func<HostedDatabase, ISqlDatabase?> find,
    CancellationToken closing
)
{
    internal const string NotUnderRun = "a script can't run on all databases under graft run; use graft exec";

    private readonly RequestAudit _audit = new(cluster.Node.Runtime.Events);

    internal Route Route =>
        new("/api/v1/databases/execute", RequiredPermission.Administrator)
        {
            Post = ExecuteAsync,
            PostOptions = SqlRouteOptions.Script,
        };

    // A script can be as large as any write, which is too large for a JSON tree.
    private static (DatabaseScript Script, string[]? Only, string[] Except) Parse(ReadOnlyMemory<byte> body)
    {
        const string Expected =
            "expected sql (a string), and optionally only and except (arrays of names), dry_run and stop_on_error "
            + $"(booleans), and user_version ({DatabaseScript.VersionSyntax})";
        const string NotAnObject = $"the request body must be a JSON object; {Expected}";
        (ReadOnlyMemory<byte> sql, string[]? only, string[] except) = (default, null, []);
        var script = new DatabaseScript(new SqlStatement(""));
        var json = new Utf8JsonReader(body.Span);
        try
        {
            if (!json.Read() || json.TokenType != JsonTokenType.StartObject)
            {
                throw new RequestRefusedException(NotAnObject);
            }

            while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
            {
                string name = json.GetString()!;
                json.Read();
                switch (name, json.TokenType)
                {
                    case ("sql", JsonTokenType.String):
                        sql = StatementParser.ReadSql(ref json, body);
                        break;
                    case ("only", JsonTokenType.StartArray):
                        only = ReadNames(ref json, name);
                        break;
                    case ("except", JsonTokenType.StartArray):
                        except = ReadNames(ref json, name);
                        break;
                    case ("dry_run", JsonTokenType.True or JsonTokenType.False):
                        script = script with { IsDryRun = json.GetBoolean() };
                        break;
                    case ("stop_on_error", JsonTokenType.True or JsonTokenType.False):
                        script = script with { StopsOnError = json.GetBoolean() };
                        break;
                    case ("user_version", JsonTokenType.Number) when json.TryGetInt32(out int version) && version > 0:
                        script = script with { UserVersion = version };
                        break;
                    default:
                        throw new RequestRefusedException($"unknown or invalid field '{name}'; {Expected}");
                }
            }

            // Throws if anything follows the object.
            json.Read();
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            throw new RequestRefusedException(NotAnObject);
        }

        script = script with { Sql = SqlStatement.FromUtf8(sql) };
        string? problem = sql.Span.ContainsAnyExcept(" \t\r\n"u8)
            ? script.Problem
            : $"the request has no script; {Expected}";
        return problem is null ? (script, only, except) : throw new RequestRefusedException(problem);
    }

    private static string[] ReadNames(ref Utf8JsonReader json, string field)
    {
        List<string> names = [];
        while (json.Read() && json.TokenType == JsonTokenType.String)
        {
            names.Add(json.GetString()!);
        }

        return json.TokenType == JsonTokenType.EndArray
            ? [.. names]
            : throw new RequestRefusedException($"{field} must be an array of names");
    }

    private async Task ExecuteAsync(RequestContext exchange)
    {
        DatabaseHost host = cluster.HasApplication
            ? throw new RequestRefusedException(StatusCodes.Status409Conflict, NotUnderRun)
            : cluster.Databases ?? throw DatabaseException.NoSql();

        // A request that selects the default database must not change the others either.
        bool hasId = exchange.Parameters.Has(DatabaseSelector.IdParameter);
        if (DatabaseSelector.Of(exchange.Request, exchange.Parameters.Databases, hasId) != default)
        {
            throw new RequestRefusedException(
                "this endpoint covers all databases; select none, and use only or except"
            );
        }

        (DatabaseScript script, string[]? only, string[] except) = Parse(
            exchange.Reserve(await exchange.ReadBodyAsync())
        );
        script = script with { TimeLimit = exchange.Parameters.TimeLimit() };
        IReadOnlyList<DatabaseInfo> all = await host.Lifecycle.ListAsync(exchange.Timeout, exchange.Aborted);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(exchange.Aborted, closing);
        ScriptResult[] results = await ScriptRun.RunAsync(
            ScriptRun.Select(all, only, except),
            script.StopsOnError,
            async database => Audit(exchange, script, await RunAsync(exchange, host, database, script)),
            report: null,
            stop.Token
        );

        string summary = script.Summarize(results);
        exchange.AuditAction = $"run a script on all databases: {summary}";
        JsonObject response = script.ToJson(results);
        if (!Array.TrueForAll(results, static each => each.IsDone))
        {
            response["error"] = $"the script didn't succeed in all databases: {summary}";
            exchange.Response.StatusCode = StatusCodes.Status409Conflict;

            // A client that repeats rejected requests must not repeat one that has changed some databases.
            if (!script.HadNoEffect(results))
            {
                Failures.SetUnknown(exchange.Http);
            }
        }

        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    private async Task<ScriptResult> RunAsync(
        RequestContext exchange,
        DatabaseHost host,
        DatabaseInfo database,
        DatabaseScript script
    )
    {
        Caller? caller;
        try
        {
            // No log orders a revocation with another database's data. This also stops the run during an outage.
            await host.CatchUpAsync(exchange.Timeout, exchange.Aborted);
            caller = logins.Renew(exchange.Caller);
        }
        catch (Exception failure) when (Failures.IsKnown(failure))
        {
            return new(database.Name, ScriptOutcome.Failed, TextOf(failure)) { StopsRun = true };
        }

        if (caller is not { Rights.IsAdministrator: true })
        {
            return new(database.Name, ScriptOutcome.Failed, "the caller is no longer an administrator")
            {
                StopsRun = true,
            };
        }

        if (host.Find(database.Id) is not { } hosted || find(hosted) is not { } target)
        {
            return new(database.Name, ScriptOutcome.Failed, "the database has been dropped, or the node is stopping");
        }

        try
        {
            SqlRequest request = script.ToRequest() with
            {
                Sender = (hosted.IsDefault ? caller : caller.AsExternal()!).Sender,
            };
            SqlWritten written = await target.ExecuteOnceAsync(request, exchange.Aborted);
            return script.ResultOf(database.Name, written.Answer, written.Index);
        }
        catch (Exception failure) when (Failures.IsKnown(failure))
        {
            string selector = $"{DatabaseSelector.IdParameter}={DatabaseSelector.Format(database.Id)}";
            bool isRejected =
                failure is RejectedException
                {
                    Reason: not (RejectReason.SessionExpired or RejectReason.AnswerForgotten)
                };
            ScriptOutcome outcome = isRejected ? ScriptOutcome.Failed : ScriptOutcome.Unknown;
            var result = new ScriptResult(database.Name, outcome, TextOf(failure))
            {
                Lookup =
                    failure is UnknownOutcomeException unknown
                    && Failures.DescribeLookup(exchange.Request, unknown) is { Length: > 0 } write
                        ? $"/api/v1/outcome?{write}&{selector}"
                        : null,
            };
            return script.OfFailedCall(result);
        }
    }

    // If the response is lost, the log still shows which databases have changed.
    private ScriptResult Audit(RequestContext exchange, DatabaseScript script, ScriptResult result)
    {
        string outcome = result.Outcome switch
        {
            ScriptOutcome.Succeeded => AuditEvent.Succeeded,
            ScriptOutcome.Unknown => AuditEvent.Unknown,
            _ => AuditEvent.Rejected,
        };
        string action = script.IsDryRun ? "dry-run" : "run";
        _audit.Write(exchange, $"{action} a script in database {LogText.Quote(result.Database)}", outcome);
        return result;
    }

    private string TextOf(Exception failure) => cluster.Names.In(Failures.Text(failure));
}
