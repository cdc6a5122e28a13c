using Graft.Server;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Pages.Tests;

/// <summary>Starts servers whose requests don't time out on a busy machine.</summary>
internal static class SingleNode
{
    internal static Task<GraftTestServer> StartAsync(
        string sql = "",
        Action<ServerOptions>? configure = null,
        TimeProvider? time = null
    ) =>
        GraftTestServer.StartAsync(
            new()
            {
                Sql = sql,
                StartServer = (options, cancellation) =>
                    GraftServer.StartAsync(
                        options,
                        new ServerParts { Time = time ?? SlowClock.WithoutStalls },
                        cancellation
                    ),
                Configure = options =>
                {
                    options.DefaultTimeout = HangLimit.Duration;
                    configure?.Invoke(options);
                },
            },
            TestContext.Current.CancellationToken
        );
}
