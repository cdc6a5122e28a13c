using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Graft.Run;

/// <summary>The reverse proxies whose forwarding headers are trusted.</summary>
/// <remarks>
/// No address is trusted by default, not even this machine's own. Every local user connects from there, as does any
/// application that fetches a URL supplied by an untrusted user. They could impersonate any client.
/// </remarks>
internal sealed class TrustedProxies
{
    private const int MappedBits = 96;

    private readonly IPNetwork[] _networks;

    private TrustedProxies(IPNetwork[] networks) => _networks = networks;

    /// <summary>An empty set, which trusts no proxy.</summary>
    internal static TrustedProxies None { get; } = new([]);

    /// <summary>Parses IP addresses and networks such as <c>10.0.0.0/8</c>.</summary>
    /// <exception cref="FormatException">
    /// A value is invalid. The message shows the value and the expected format.
    /// </exception>
    internal static TrustedProxies Parse(IEnumerable<string> texts) => new([.. texts.Select(ParseOne)]);

    /// <summary>Returns whether an address belongs to a trusted proxy.</summary>
    internal bool Contains(IPAddress? caller) =>
        ForwardedRequest.Unmap(caller) is { } address && Array.Exists(_networks, each => each.Contains(address));

    private static IPNetwork ParseOne(string text)
    {
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        IPAddress address = ParseAddress(text, slash < 0 ? text : text[..slash]);
        int maxBits = address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;
        int bits = slash < 0 ? maxBits : ParseBits(text, text[(slash + 1)..], maxBits);

        // Clients with IPv4-mapped addresses are compared as IPv4, so normalize the rule in the same way.
        (address, bits) =
            address.IsIPv4MappedToIPv6 && bits >= MappedBits
                ? (address.MapToIPv4(), bits - MappedBits)
                : (address, bits);
        IPAddress first = Clear(address, bits);
        return first.Equals(address)
            ? new IPNetwork(first, bits)
            : throw new FormatException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"'{text}' has host bits set. Use {address} for a single address, or {first}/{bits} "
                        + $"for the network."
                )
            );
    }

    private static int ParseBits(string text, string bits, int maxBits) =>
        int.TryParse(bits, NumberStyles.None, CultureInfo.InvariantCulture, out int number) && number <= maxBits
            ? number
            : throw new FormatException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"invalid prefix length '{bits}' in '{text}'. Expected a number from 0 to {maxBits}."
                )
            );

    // Require the canonical form, because IPAddress also parses "10.1" as 10.0.0.1 and "010.0.0.1" as 8.0.0.1.
    private static IPAddress ParseAddress(string text, string address) =>
        IPAddress.TryParse(address, out IPAddress? parsed)
        && (
            parsed.AddressFamily == AddressFamily.InterNetworkV6
                ? !address.AsSpan().ContainsAny('[', '%')
                : parsed.ToString() == address
        )
            ? parsed
            : throw new FormatException(
                $"invalid value '{text}'. Expected the proxy's IP address, such as 10.0.0.9, or a network, such as "
                    + "10.0.0.0/24 or fd00::/8."
            );

    private static IPAddress Clear(IPAddress address, int bits)
    {
        byte[] bytes = address.GetAddressBytes();
        for (int i = 0; i < bytes.Length; i++)
        {
            int cleared = 8 - Math.Clamp(bits - (i * 8), 0, 8);
            bytes[i] = (byte)(bytes[i] >> cleared << cleared);
        }

        return new IPAddress(bytes);
    }
}
