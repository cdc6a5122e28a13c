using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Graft.Network;

/// <summary>A node's network address: <c>host:port</c>, with an IPv6 address in brackets.</summary>
/// <param name="Host">
/// A DNS name or an IP address, without brackets. A name is resolved again for every connection.
/// </param>
/// <param name="Port">The port, from 1 to 65535. For listening, 0 lets the OS choose a port.</param>
/// <remarks>
/// An address does not identify a node. Only the handshake establishes which node is at an address.
/// </remarks>
public readonly record struct NodeAddress(string Host, int Port)
{
    /// <summary>The maximum length of an address, in UTF-8 bytes. The handshake cannot hold a longer one.</summary>
    public const int BytesMax = 255;

    /// <summary>The maximum length of a node name, in characters.</summary>
    public const int NameMax = 63;

    /// <summary>
    /// Returns whether a string is a valid node name: 1 to <see cref="NameMax"/> ASCII letters, digits, dots, hyphens
    /// and underscores.
    /// </summary>
    /// <param name="name">The name to check.</param>
    public static bool IsName(string? name) =>
        name is { Length: > 0 and <= NameMax }
        && name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_');

    /// <summary>Splits a node's announced address, which is either <c>name@host:port</c> or an address alone.</summary>
    /// <param name="text">The announced string.</param>
    /// <returns>
    /// The node name, or an empty string if there is none, and the remainder, which is not validated.
    /// </returns>
    public static (string Name, string Address) Divide(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int at = text.IndexOf('@', StringComparison.Ordinal);
        return at > 0 && IsName(text[..at]) ? (text[..at], text[(at + 1)..]) : ("", text);
    }

    /// <summary>
    /// Parses <c>host:port</c> or <c>[ipv6]:port</c>. A host name consists of ASCII letters, digits, dots, hyphens and
    /// underscores. The port must be from 0 to 65535.
    /// </summary>
    /// <param name="text">The string to parse, at most <see cref="BytesMax"/> bytes.</param>
    /// <exception cref="FormatException">The string is not a valid address. The message explains why.</exception>
    public static NodeAddress Parse(string text) =>
        TryParse(text, out NodeAddress address, out string error) ? address : throw new FormatException(error);

    /// <summary>
    /// Tries to parse <c>host:port</c> or <c>[ipv6]:port</c>, ignoring a leading <c>name@</c>. Never throws.
    /// </summary>
    /// <param name="text">The string to parse.</param>
    /// <param name="address">The parsed address, or the default value on failure.</param>
    /// <param name="error">A sentence that explains the failure, or empty on success.</param>
    /// <returns>Whether the string is a valid address.</returns>
    public static bool TryParse(string? text, out NodeAddress address, out string error)
    {
        address = default;
        error = "";
        if (string.IsNullOrEmpty(text))
        {
            error = "The address is empty; expected host:port.";
        }
        else if (Encoding.UTF8.GetByteCount(text) > BytesMax)
        {
            error = $"The address is too long ({text.Length} characters); it must be at most {BytesMax} bytes.";
        }
        else if (Divide(text) is { Name.Length: > 0, Address: var rest })
        {
            return TryParse(rest, out address, out error);
        }
        else if (text.LastIndexOf(':') is var colon && colon < 0)
        {
            error = $"'{text}' has no port; expected host:port, for example {text}:7000.";
        }
        else if (
            !int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port)
            || port > 65_535
        )
        {
            error = $"'{text[(colon + 1)..]}' in '{text}' is not a valid port; expected a number from 0 to 65535.";
        }
        else if (!TryReadHost(text[..colon], out string host))
        {
            error =
                $"'{text[..colon]}' in '{text}' is not a valid host name or IP address; "
                + "an IPv6 address must be in brackets, as in [::1]:7000.";
        }
        else
        {
            address = new NodeAddress(host, port);
        }

        return error.Length == 0;
    }

    /// <summary>
    /// Whether this is a loopback address: <c>localhost</c>, 127.0.0.0/8 or ::1. Other names are not resolved.
    /// </summary>
    public bool IsLoopback =>
        string.Equals(Host, "localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(Host, out IPAddress? address) && IPAddress.IsLoopback(address));

    /// <summary>Whether this is a wildcard address, 0.0.0.0 or [::], which can be listened on but not dialed.</summary>
    public bool IsAny =>
        IPAddress.TryParse(Host, out IPAddress? address)
        && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{(Host?.Contains(':', StringComparison.Ordinal) == true ? $"[{Host}]" : Host)}:{Port}"
        );

    private static bool TryReadHost(string text, out string host)
    {
        bool isBracketed = text.Length > 2 && text[0] == '[' && text[^1] == ']';
        host = isBracketed ? text[1..^1] : text;
        return isBracketed
            ? IPAddress.TryParse(host, out IPAddress? address) && address.AddressFamily == AddressFamily.InterNetworkV6
            : host.Length > 0 && host.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_');
    }
}
