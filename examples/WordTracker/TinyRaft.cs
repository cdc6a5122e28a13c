using System.Globalization;
using Graft;
using Graft.Network;

/// <summary>Maps Tiny Raft's environment variables to Graft's options.</summary>
internal static class TinyRaft
{
    /// <exception cref="FormatException">A value is invalid. The message names the environment variable.</exception>
    internal static NodeOptions ReadOptions(Func<string, string?> variable)
    {
        string listen = Read("NODE_LISTEN_ADDR") ?? ":50051";

        // An address without a host is advertised as loopback. Specify a host if nodes run on other machines.
        NodeAddress advertised = Read("NODE_ADVERTISE_ADDR") is { } own
            ? Address("NODE_ADVERTISE_ADDR", own, defaultHost: "127.0.0.1")
            : Address("NODE_LISTEN_ADDR", listen, defaultHost: "127.0.0.1");
        var options = new NodeOptions
        {
            // Paths can be case-sensitive, so the value is not converted to lower case.
            DataDirectory = Read("RAFT_DATA_DIR") ?? "data",
            Listen = Address("NODE_LISTEN_ADDR", listen, defaultHost: advertised.IsLoopback ? "127.0.0.1" : "0.0.0.0"),

            // With port 0, the system picks a port at startup, so let the node advertise the actual listen address.
            Advertised = advertised.Port == 0 ? null : advertised,
            Found = IsTrue("RAFT_BOOTSTRAP"),
            JoinAs = IsTrue("RAFT_VOTER") ? MemberKind.Voter : MemberKind.Learner,
            ElectionTimeout = TimeSpan.FromMilliseconds(Number("RAFT_TIMEOUT_MS", 3000)),
        };
        foreach (
            string address in (Read("RAFT_JOIN") ?? "").Split(
                ',',
                StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
            )
        )
        {
            options.Join.Add(Address("RAFT_JOIN", address, defaultHost: "127.0.0.1"));
        }

        return options;

        string? Read(string name) => variable(name) is { Length: > 0 } text ? text : null;

        bool IsTrue(string name) => string.Equals(Read(name), "true", StringComparison.OrdinalIgnoreCase);

        int Number(string name, int defaultValue) =>
            Read(name) is not { } text ? defaultValue
            : int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number) ? number
            : throw new FormatException($"{name} must be an integer, but was '{text}'.");
    }

    // As in Go, an address may omit the host (":50051"). The default host is then used.
    private static NodeAddress Address(string name, string text, string defaultHost) =>
        NodeAddress.TryParse(
            text.StartsWith(':') ? defaultHost + text : text,
            out NodeAddress address,
            out string error
        )
            ? address
            : throw new FormatException($"{name}: {error}");
}
