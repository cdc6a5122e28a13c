using System.Net.Sockets;
using Graft.Server;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>
/// A local port that proxies clients to the application, on whichever node the application is running.
/// </summary>
/// <remarks>
/// Dispose the proxy before the application locator. During a failover, clients wait and are then served by the
/// application on the new node.
/// </remarks>
internal sealed class AppProxy : IAsyncDisposable
{
    /// <summary>How long a client waits for an application that is starting.</summary>
    internal static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(30);

    internal const string WaitMaxText = "30 seconds";

    private readonly IAsyncDisposable _proxy;

    private AppProxy(IAsyncDisposable proxy, int port) => (_proxy, Port) = (proxy, port);

    /// <summary>The listen port: the one in the rule, or the one that the OS chose.</summary>
    internal int Port { get; }

    /// <summary>Starts listening.</summary>
    /// <param name="rule">The listen address and the application's port.</param>
    /// <param name="mode">How the application learns the client's address.</param>
    /// <param name="proxies">The proxies whose forwarding headers are trusted, in HTTP mode.</param>
    /// <param name="locator">Locates the application.</param>
    /// <param name="logger">The logger for errors, or null.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="IOException">The port is in use, or the address does not belong to this machine.</exception>
    internal static Task<AppProxy> OpenAsync(
        ListenRule rule,
        ForwardMode mode,
        TrustedProxies proxies,
        IAppLocator locator,
        ILogger? logger,
        CancellationToken cancellation
    ) => OpenAsync(rule, mode, proxies, locator, logger, TimeProvider.System, cancellation);

    /// <summary>Starts listening, using the given clock.</summary>
    internal static async Task<AppProxy> OpenAsync(
        ListenRule rule,
        ForwardMode mode,
        TrustedProxies proxies,
        IAppLocator locator,
        ILogger? logger,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var log = new ProxyLog(logger, rule, time);
        try
        {
            return mode == ForwardMode.Http
                ? await OpenHttpAsync(rule, proxies, locator, log, time, cancellation)
                : OpenBytes(rule, mode, locator, log, time);
        }
        catch (Exception failure) when (failure is SocketException or IOException)
        {
            throw new IOException($"Can't listen on {rule}: {failure.GetBaseException().Message}", failure);
        }
    }

    /// <summary>Accepts the HTTP connections that are being established, which disposal would reset.</summary>
    internal Task FinishHandshakesAsync() =>
        _proxy is HttpProxy http && http.Socket.TryStopHandshakes()
            ? Task.Delay(ListenSocket.HandshakeTime, TimeProvider.System, CancellationToken.None)
            : Task.CompletedTask;

    /// <summary>
    /// Stops accepting clients. In HTTP mode, waits briefly for in-flight requests; raw TCP connections are closed
    /// immediately.
    /// </summary>
    public ValueTask DisposeAsync() => _proxy.DisposeAsync();

    /// <exception cref="AppUnavailableException">The application could not be reached in time.</exception>
    internal static async ValueTask<ProgramStream> ConnectAsync(
        IAppLocator locator,
        AppTarget target,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        using var timeout = new CancellationTokenSource(WaitMax, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            return await locator.ConnectAsync(target, linked.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new AppUnavailableException(locator.LastError);
        }
    }

    private static async Task<AppProxy> OpenHttpAsync(
        ListenRule rule,
        TrustedProxies proxies,
        IAppLocator locator,
        ProxyLog log,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var proxy = new HttpProxy(rule, proxies, locator, log, time);
        try
        {
            await proxy.StartAsync(cancellation);
            return new AppProxy(proxy, proxy.Port);
        }
        catch
        {
            await proxy.DisposeAsync();
            throw;
        }
    }

    private static AppProxy OpenBytes(
        ListenRule rule,
        ForwardMode mode,
        IAppLocator locator,
        ProxyLog log,
        TimeProvider time
    )
    {
        if (mode == ForwardMode.Bytes)
        {
            log.ClientAddressHidden();
        }

        var proxy = new TcpProxy(rule, namesCallers: mode == ForwardMode.Proxy, locator, log, time);
        proxy.Start();
        return new AppProxy(proxy, proxy.Port);
    }
}
