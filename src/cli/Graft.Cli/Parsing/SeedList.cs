using System.Collections.Immutable;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The node addresses to contact, and their source.</summary>
/// <param name="Addresses">At least one address.</param>
/// <param name="Origin">The source: the flag, the environment variable, a configuration file or the default.</param>
internal sealed record SeedList(ImmutableArray<NodeAddress> Addresses, string Origin)
{
    internal const string Variable = "GRAFT_CLUSTER";
    internal const string Default = "127.0.0.1:8080";

    private const string ByFlag = "from -c";
    private const string ByDefault = "the default; override with -c or GRAFT_CLUSTER";

    internal NodeAddress First => Addresses[0];

    /// <summary>Whether the addresses were given on the command line for this run, rather than configured.</summary>
    internal bool IsTyped => Origin == ByFlag;

    internal bool IsDefault => Origin == ByDefault;

    /// <summary>The <c>--context</c> and <c>--config</c> flags, each with a leading space.</summary>
    internal string ContextFlags { get; init; } = "";

    /// <summary>
    /// The suffix that makes a suggested command target the same cluster, or empty if no suffix is needed.
    /// </summary>
    internal string CommandSuffix => IsTyped ? ExplicitSuffix : ContextFlags;

    /// <summary>
    /// Like <see cref="CommandSuffix"/>, but also lists configured addresses. A suggestion needs all addresses, because
    /// the first node may be the one that has failed.
    /// </summary>
    internal string ExplicitSuffix => $" -c {ShellWord.Of(string.Join(',', Addresses))}{ContextFlags}";

    /// <summary>
    /// Selects the addresses. The order of precedence is flag, environment variable, configuration files, default.
    /// </summary>
    /// <param name="flags">The values of <c>-c</c>, each a comma-separated list of addresses.</param>
    /// <param name="terminal">Provides the environment variable.</param>
    /// <exception cref="FailureException">An address is invalid.</exception>
    internal static SeedList Choose(IReadOnlyCollection<string> flags, Terminal terminal)
    {
        if (flags.Count > 0)
        {
            return new SeedList([.. flags.SelectMany(flag => Read(flag, "-c"))], ByFlag);
        }

        return terminal.Variable(Variable) is { Length: > 0 } variable
            ? new SeedList([.. Read(variable, terminal.SourceOf(Variable))], $"from {terminal.SourceOf(Variable)}")
            : new SeedList([NodeAddress.Parse(Default)], ByDefault);
    }

    /// <summary>Parses one address.</summary>
    /// <exception cref="FailureException">The address is invalid.</exception>
    internal static NodeAddress ReadOne(string text, string source) =>
        NodeAddress.TryParse(text.Trim(), out NodeAddress address, out string error) && address.Port > 0
            ? address
            : throw new FailureException(
                new Failure(FailureCode.Usage, $"{source}: expected <host>:<port>, found '{text}'")
                {
                    Facts =
                        text.Contains("://", StringComparison.Ordinal) ? ["remove the URL scheme, such as http://"]
                        : error.Length > 0 ? [error.TrimEnd('.')]
                        : ["the port must not be 0"],
                }
            );

    public override string ToString() => string.Join(", ", Addresses);

    private static NodeAddress[] Read(string text, string source) =>
        Array.ConvertAll(text.Split(','), part => ReadOne(part, source));
}
