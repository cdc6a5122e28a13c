using Graft.Server;

namespace Graft.TestServer;

/// <summary>
/// The initial data and configuration of a <see cref="GraftTestServer"/>. All properties are optional.
/// </summary>
public sealed class GraftTestServerOptions
{
    /// <summary>
    /// The path of a SQLite file to load at startup. The server works on a copy and never modifies the original. Null
    /// for an empty database.
    /// </summary>
    public string? DatabaseFile { get; set; }

    /// <summary>
    /// SQL to run atomically at startup, such as the application's schema. The SQL runs after
    /// <see cref="DatabaseFile"/> has been loaded. Null to run none.
    /// </summary>
    public string? Sql { get; set; }

    /// <summary>
    /// Called once with the server's options, to configure other settings such as authentication or logging.
    /// </summary>
    public Action<ServerOptions>? Configure { get; set; }

    /// <summary>Starts the server. Graft's own tests replace it to supply a clock.</summary>
    internal Func<ServerOptions, CancellationToken, Task<GraftServer>> StartServer { get; init; } =
        GraftServer.StartAsync;
}
