using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The endpoints of libSQL's server that aren't part of Hrana.</summary>
/// <remarks>
/// The formats follow <c>libsql-server/src/http/user</c> in tursodatabase/libsql (<c>mod.rs</c>, <c>types.rs</c>,
/// <c>result_builder.rs</c>). DBeaver's driver sends all SQL to <c>POST /</c> (<c>LibSqlClient.java</c>), and Turso's
/// shell implements <c>.dump</c> with <c>GET /dump</c> (<c>db_shell.go</c>).
/// </remarks>
/// <param name="resources">Opens connections.</param>
/// <param name="cluster">This node's view of the cluster.</param>
/// <param name="files">Writes dumps.</param>
/// <param name="claims">Refuses repeated idempotency keys.</param>
internal sealed class LibsqlApi(HranaResources resources, ClusterView cluster, FileApi files, KeyClaims claims)
{
    // DBeaver's driver requests /version without credentials, and expects a name, a version number and further text.
    private static readonly string Version =
        $"graft {typeof(LibsqlApi).Assembly.GetName().Version?.ToString(3)} (SQLite)";

    private static readonly HranaStatement Rollback = new(new HranaText("ROLLBACK"u8.ToArray(), null), [], [], false);

    internal IEnumerable<Route> Routes =>
        [
            new Route("/", RequiredPermission.Login)
            {
                Selects = DatabaseSelection.Default,
                Keys = KeyHandling.ByHandler,
                Post = RunAsync,
            },
            new Route("/dump", RequiredPermission.ReadingAll)
            {
                Selects = DatabaseSelection.ApplicationOrOwn,
                Get = files.DumpAsync,
                GetOptions = RouteOptions.Dump,
                IsBackup = true,
                IsStream = true,
            },
            new Route("/health", RequiredPermission.Nothing) { Get = HealthAsync },
            new Route("/version", RequiredPermission.Nothing)
            {
                Get = static exchange => exchange.RespondAsync(StatusCodes.Status200OK, Version),
            },
        ];

    private async Task HealthAsync(RequestContext exchange)
    {
        if ((await cluster.Node.StatusAsync()).Failure is not null)
        {
            await exchange.RespondAsync(
                StatusCodes.Status503ServiceUnavailable,
                "this node has failed and must be restarted; see its log for the cause"
            );
        }
    }

    private async Task RunAsync(RequestContext exchange)
    {
        using var output = new PooledBufferWriter();
        using var writer = new HranaJsonWriter(output, isSocket: false);
        var client = HranaClient.Of(exchange);
        ResponseMemoryLease response = resources.ResponseLeaseFor(client);
        HranaStep[] steps;
        ISqlConnection connection;
        HranaRequest batch;
        try
        {
            steps = Plan(HranaJsonReader.ReadStatements(await exchange.ReadBodyAsync(), exchange.Memory));
            batch = new HranaRequest(HranaKind.Batch) { Steps = steps };
            if (IdempotencyKey.KeepForWrite(exchange, () => batch.MayWrite(hasState: false)))
            {
                await claims.ClaimAsync(exchange, HranaDigest.Of(batch));
            }

            connection = resources.Open(client, response);
            (connection.IsClosing, connection.MayClose) = (true, true);
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, exchange.Aborted))
        {
            Exception refusal = Failures.WithKeyOf(exchange.Request, failure);
            exchange.Response.StatusCode = refusal is HranaException own ? own.Status : Failures.StatusOf(refusal);
            writer.WriteStatementError(HranaError.Of(refusal));
            await exchange.RespondLargeAsync(output, writer.ContentType);
            return;
        }

        try
        {
            writer.BeginStatements();
            int step = 0;
            await foreach (
                StepOutcome outcome in HranaBatch.RunAsync(connection, steps, () => writer.IsFull, exchange.Aborted)
            )
            {
                if (!ReferenceEquals(steps[step++].Statement, Rollback))
                {
                    writer.WriteStatement(outcome);
                    SetStatus(exchange.Response, outcome.Error, isFirst: step == 1);
                }

                response.Release();
            }

            writer.EndStatements();
        }
        catch (OutOfMemoryException) when (!batch.MayWrite(hasState: false))
        {
            throw Failures.OutOfMemoryWithoutEffect();
        }
        finally
        {
            response.Release();
            await resources.CloseAsync(connection, client);
        }

        cluster.SetServedBy(exchange);
        await exchange.RespondLargeAsync(output, writer.ContentType);
    }

    // SQL errors have status 200, as in libSQL's server. A status that invites a retry is sent only if the first
    // statement failed, because earlier statements are already committed.
    private static void SetStatus(HttpResponse response, HranaError? error, bool isFirst)
    {
        int status = HranaHttp.StatusOf(error);
        if (status == StatusCodes.Status504GatewayTimeout || (isFirst && status != StatusCodes.Status400BadRequest))
        {
            response.StatusCode = status;
        }
    }

    // Each statement runs only if the previous one succeeded. A final ROLLBACK completes the pattern of a
    // KnownTransaction, so BEGIN, statements, COMMIT runs as one request and can't conflict with other transactions.
    private static HranaStep[] Plan(IReadOnlyList<HranaStatement> statements)
    {
        bool isOpen = false;
        bool endsWithCommit = false;
        foreach (HranaStatement statement in statements)
        {
            StatementBinder.Bind(statement, out StatementScan scan);
            endsWithCommit = scan.Info.Kind == StatementKind.Commit;
            isOpen = scan.Info.Kind switch
            {
                StatementKind.Begin => true,
                StatementKind.Commit or StatementKind.Rollback => false,
                StatementKind.Savepoint when !isOpen => throw Unfinished(
                    "a savepoint must be between BEGIN and COMMIT"
                ),
                _ => isOpen,
            };
        }

        if (isOpen)
        {
            throw Unfinished("a transaction must end in the request that begins it");
        }

        HranaStep[] steps =
        [
            .. statements.Select(
                static (statement, at) => new HranaStep(at == 0 ? null : new HranaCondition.Ok(at - 1), statement)
            ),
        ];
        return endsWithCommit
            ? [.. steps, new HranaStep(new HranaCondition.Not(new HranaCondition.Ok(steps.Length - 1)), Rollback)]
            : steps;

        static HranaException Unfinished(string rule) =>
            new("TRANSACTION_OPEN", $"{rule}; no statement was run. For interactive transactions, use /v2/pipeline");
    }
}
