using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Run.Files;
using Graft.Server;
using Microsoft.AspNetCore.Http;

namespace Graft.Run;

/// <summary>The routes of <c>graft restore --deleted</c>, under <c>/api/v1/program/deleted</c>.</summary>
/// <param name="options">The application's options.</param>
/// <param name="data">The replica.</param>
/// <param name="maintenance">Returns the host of maintenance runs, or null while the cluster is starting.</param>
internal sealed class TrashApi(ProgramOptions options, ProgramData data, Func<IProgramMaintenance?> maintenance)
{
    private const string Path = "/api/v1/program/deleted";
    private const int ExamplesMax = 10;

    private static readonly QueryOption Age = QueryOption.Duration(
        "age",
        "10m",
        "Select the deletions of this period."
    ) with
    {
        IsRequired = true,
    };

    private static DateTimeOffset Now => TimeProvider.System.GetUtcNow();

    /// <summary>Adds the trash to the health report of a node that replicates directories.</summary>
    internal static NodeVitals Describe(NodeVitals vitals, ITreeReader tree, TrashPolicy policy)
    {
        vitals = TrashRules.Files.Set(vitals, tree.TrashSize.Files);
        vitals = TrashRules.Bytes.Set(vitals, tree.TrashSize.Bytes);
        vitals = TrashRules.ReachSeconds.Set(vitals, Trash.FindReachSeconds(tree, TimeProvider.System));
        return TrashRules.RetentionSeconds.Set(vitals, (long)Math.Ceiling(policy.Retention.TotalSeconds));
    }

    internal Route[] CreateRoutes() =>
        [
            new Route(Path, RequiredPermission.Administrator)
            {
                Get = CopyAsync,
                GetOptions = new(Age),
                IsStream = true,
            },
            new Route($"{Path}/restore", RequiredPermission.Administrator)
            {
                Post = RestoreAsync,
                PostOptions = new(Age, QueryOption.Flag("dry_run", "Only report what would be restored.")),
            },
        ];

    private static TimeSpan ReadAge(RequestContext exchange) =>
        exchange.Parameters.Has(Age.Name)
            ? exchange.Parameters.Duration(Age.Name)
            : throw new RequestRefusedException("age is required, as in ?age=10m");

    private static RequestRefusedException Rejected(RequestContext exchange, int status, string reason)
    {
        exchange.SetHeader(Failures.Outcome, Failures.Rejected);
        return new RequestRefusedException(status, $"nothing was restored: {reason}");
    }

    private TrashRestoration Select(ITreeReader tree, TimeSpan age, DateTimeOffset now) =>
        TrashRestoration.Select(tree, age, now, isExcluded: RestoreApi.ParseExcludes(options));

    private async Task CopyAsync(RequestContext exchange)
    {
        TimeSpan age = ReadAge(exchange);
        await data.WaitAsync(isLocal: false, exchange.Aborted);
        using IFrozenTree tree = data.Machine.Freeze();
        var selected = TrashRestoration.Select(tree, age, Now, isCopy: true);
        exchange.Response.ContentType = "application/octet-stream";
        await TreeBundle.WriteAsync(
            TreeItem.ListStored(tree, selected.Entries),
            exchange.Response.Body,
            exchange.Aborted
        );
    }

    private async Task RestoreAsync(RequestContext exchange)
    {
        // The period must not shrink while the application stops.
        (TimeSpan age, DateTimeOffset now) = (ReadAge(exchange), Now);
        bool isDryRun = exchange.Parameters.Has("dry_run");
        await data.WaitAsync(isLocal: false, exchange.Aborted);
        TrashRestoration selected;
        bool isAwaited;
        using (IFrozenTree tree = data.Machine.Freeze())
        {
            if (ProgramData.WhyIncomplete(tree) is { } reason)
            {
                throw Rejected(
                    exchange,
                    StatusCodes.Status409Conflict,
                    $"the application's files are incomplete, because {reason}"
                );
            }

            (selected, isAwaited) = (Select(tree, age, now), Trash.AwaitsRestore(tree));
        }

        if (!isDryRun && (isAwaited || selected.Entries.Count > 0))
        {
            selected = await MaintainAsync(exchange, age, now);
        }

        var response = new JsonObject
        {
            ["files"] = (long)selected.Size.Files,
            ["directories"] = (long)selected.Size.Entries - selected.Size.Files,
            ["bytes"] = selected.Size.Bytes,
            ["skipped"] = (long)selected.Skipped,
            ["examples"] = new JsonArray([
                .. selected.Entries.Take(ExamplesMax).Select(static each => (JsonNode)each.Path.ToString()),
            ]),
            ["awaited"] = isAwaited,
            ["index"] = data.Group!.Applied.Value,
        };
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, response));
    }

    // A client that disconnects doesn't cancel the restore. The stopping application may change the tree, so the
    // entries are selected again.
    private async Task<TrashRestoration> MaintainAsync(RequestContext exchange, TimeSpan age, DateTimeOffset now)
    {
        TrashRestoration? selected = null;
        bool isDone = false;
        try
        {
            IProgramMaintenance host = maintenance() ?? throw new IOException("The cluster is still starting.");
            await host.MaintainAsync(
                (run, _) =>
                    Task.Run(
                        async () =>
                        {
                            selected = Select(data.Machine.Tree, age, now);
                            await selected.ApplyAsync(run, TimeProvider.System);
                            isDone = true;
                        },
                        CancellationToken.None
                    ),
                CancellationToken.None
            );
        }
        catch (Exception exception)
            when (exception is IOException or OperationCanceledException or GraftException or BatchRefusedException)
        {
            string reason = exception.Message.TrimEnd('.');
            if (selected is null)
            {
                throw Rejected(exchange, StatusCodes.Status503ServiceUnavailable, reason);
            }

            if (!isDone)
            {
                Failures.SetUnknown(exchange.Http);
                throw new RequestRefusedException(
                    StatusCodes.Status500InternalServerError,
                    $"the restore was interrupted: {reason}. Repeat it to restore the remaining files"
                );
            }
        }

        return selected!;
    }
}
