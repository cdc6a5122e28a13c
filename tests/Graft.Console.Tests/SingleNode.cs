using Graft.Server;
using Graft.Testing;
using Graft.TestServer;

namespace Graft.Pages.Tests;

/// <summary>Starts servers whose default request timeout is the <see cref="HangLimit"/>.</summary>
internal static class SingleNode
{
    internal static Task<GraftTestServer> StartAsync(string sql = "", Action<ServerOptions>? configure = null) =>
        GraftTestServer.StartAsync(
            new()
            {
                Sql = sql,
                Configure = options =>
                {
                    options.DefaultTimeout = HangLimit.Duration;
                    configure?.Invoke(options);
                },
            },
            TestContext.Current.CancellationToken
        );
}
