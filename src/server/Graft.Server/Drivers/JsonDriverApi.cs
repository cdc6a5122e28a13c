using System.Globalization;
using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// The JSON protocol of the Python driver of release 0.6.0: Hrana 3 over HTTP with keys, exact values and a state that
/// the client holds (docs/internals/connections.md, <i>Drivers</i>). Its requests run on a
/// <see cref="DriverConnection"/>.
/// </summary>
/// <param name="drivers">The services of the driver protocol.</param>
/// <param name="logins">Authenticates requests.</param>
/// <param name="cluster">This node's view of the cluster.</param>
internal sealed class JsonDriverApi(DriverApi drivers, HttpLogins logins, ClusterView cluster)
{
    private static readonly HranaJsonReader Reader = new(isForDriver: true);

    internal IEnumerable<Route> Routes =>
        [
            HranaHttp.ProbeRoute(DriverPaths.Json),
            CreateRoute($"{DriverPaths.Json}/pipeline", isCursor: false),
            CreateRoute($"{DriverPaths.Json}/cursor", isCursor: true),
        ];

    // Every release finds the transaction's node in the first field.
    private static string? FormatBaton(TransactionToken token) =>
        token.IsOpen
            ? string.Create(CultureInfo.InvariantCulture, $"{token.Node.Value:x}.{token.Id:x}.{token.Step:x}")
            : null;

    private static TransactionToken ParseBaton(string baton)
    {
        return baton.Split('.', 3) is [var node, var id, var step]
            ? new TransactionToken(new NodeId(Parse(node)), Parse(id), Parse(step))
            : default;

        static ulong Parse(string text) =>
            ulong.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong value) ? value : 0;
    }

    private Route CreateRoute(string path, bool isCursor) =>
        new(path, RequiredPermission.Nothing)
        {
            Authenticates = true,
            Selects = DatabaseSelection.Default,
            Keys = KeyHandling.Harmless,
            Post = exchange => DriverApi.ServeAsync(exchange, _ => ServeAsync(exchange, isCursor)),
        };

    private async Task ServeAsync(RequestContext exchange, bool isCursor)
    {
        ReadOnlyMemory<byte> body = await HranaHttp.AdmitAsync(exchange, logins);
        RequestMemoryLease lease = exchange.Memory;
        HranaPipeline pipeline = isCursor ? Reader.ReadCursor(body, lease) : Reader.ReadPipeline(body, lease);
        try
        {
            NodeId? owner = pipeline.Baton is { } baton ? HranaStreamRegistry.OwnerOf(baton) ?? cluster.Node.Id : null;
            if (await drivers.TryForwardAsync(exchange, body, owner))
            {
                return;
            }
        }
        catch (HranaException) when (pipeline is { Baton: not null, Key: null })
        {
            // Without a key nothing was committed, so the driver needn't try the remaining nodes.
            throw HranaStreamRegistry.Gone("the transaction's node doesn't respond; retry the transaction");
        }

        await RunAsync(exchange, pipeline, isCursor);
    }

    private async Task RunAsync(RequestContext exchange, HranaPipeline pipeline, bool isCursor)
    {
        DriverState? before = pipeline.Baton is null
            ? (pipeline.State is null ? DriverState.Initial : DriverState.Parse(pipeline.State))
                ?? throw new HranaException(
                    HranaException.Malformed,
                    "the field 'state' is invalid; send the value of the previous response unchanged"
                )
            : null;
        using var request = new JsonDriverRequest(exchange, pipeline, drivers.Resources);
        DriverConnection? taken = pipeline.Baton is { } baton
            ? drivers.Database.Transactions.Take(ParseBaton(baton), exchange.Caller)
                ?? throw HranaStreamRegistry.Gone(
                    "the transaction is no longer open: it was idle for too long, its baton was already used, or its "
                        + "node has failed. If you sent COMMIT, check whether it was applied"
                )
            : null;
        try
        {
            cluster.SetServedBy(exchange);
            (TransactionToken token, DriverState? state) = await drivers.RunAsync(exchange, taken, connection =>
                request.RunAsync(connection, before, isCursor)
            );
            await request.EndAsync(isCursor, FormatBaton(token), state, cluster.Group.Leader == cluster.Node.Id);
        }
        catch (OutOfMemoryException) when (Failures.CanRespond(exchange.Http) && pipeline.Key is not { IsUsed: true })
        {
            throw Failures.OutOfMemoryWithoutEffect();
        }
        catch (Exception failure)
            when (pipeline.Key is { IsUsed: true }
                && !exchange.Response.HasStarted
                && HranaBatch.IsKnown(failure, exchange.Aborted)
            )
        {
            // The request may have committed, so its error must not look like a refusal.
            throw new HranaException(DriverErrors.UnknownOutcome, Failures.Text(failure))
            {
                Status = StatusCodes.Status504GatewayTimeout,
            };
        }
    }
}
