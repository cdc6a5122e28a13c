using Graft.Network;
using Graft.Run.Files;

namespace Graft.Run;

/// <summary>The options of the application that a cluster runs.</summary>
internal sealed record ProgramOptions
{
    /// <summary>The executable, followed by the arguments. Empty for a run without the application.</summary>
    internal required IReadOnlyList<string> Command { get; init; }

    /// <summary>The application's name in messages and reports.</summary>
    internal string Name => ProgramName.Of(Command);

    /// <summary>The application's SQLite files.</summary>
    internal required IReadOnlyList<ProgramDatabase> Databases { get; init; }

    /// <summary>Whether a database's WAL stays open between the application's connections.</summary>
    internal bool KeepsWal { get; init; }

    /// <summary>Whether the operator has chosen this machine's files as the data of a new cluster.</summary>
    internal bool Adopts { get; init; }

    /// <summary>The replicated directories.</summary>
    internal IReadOnlyList<ProgramRoot> Roots { get; init; } = [];

    /// <summary>The gitignore patterns of the paths in <see cref="Roots"/> that aren't replicated.</summary>
    internal IReadOnlyList<string> Excludes { get; init; } = [];

    /// <summary>How long the cluster keeps the files that are deleted from <see cref="Roots"/>.</summary>
    internal TrashPolicy Trash { get; init; } = new();

    /// <summary>The ports on which this machine accepts requests for the application.</summary>
    internal IReadOnlyList<AppProxyOptions> Doors { get; init; } = [];

    /// <summary>The proxies whose forwarding headers are passed on to the application.</summary>
    internal TrustedProxies Proxies { get; init; } = TrustedProxies.None;

    /// <summary>The addresses of all machines configured to run the application, including this one.</summary>
    internal required IReadOnlyList<NodeAddress> Machines { get; init; }

    /// <summary>The executable and leading arguments that start this process's own binary as the supervisor.</summary>
    internal required IReadOnlyList<string> Supervisor { get; init; }

    /// <summary>The node's data directory.</summary>
    internal required string Home { get; init; }

    /// <summary>The HTTP health check, or null if only an exit counts as a failure.</summary>
    internal HealthCheck? Health { get; init; }

    internal StopPolicy Stop { get; init; } = StopPolicy.Default;
}
