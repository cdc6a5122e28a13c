using System.Globalization;
using System.Net;

namespace Graft.Run;

/// <summary>
/// A value of <c>--listen</c>: the address on which each machine listens, and the application port to forward to.
/// </summary>
/// <param name="Address">The address to listen on, or null for all of the machine's addresses.</param>
/// <param name="Port">The port to listen on, or 0 to let the OS choose.</param>
/// <param name="ProgramPort">The loopback port on which the application listens.</param>
internal sealed record ListenRule(IPAddress? Address, int Port, int ProgramPort)
{
    private const string Expected = "Expected [HOST]:PUBLIC_PORT=APP_PORT, such as :8000=8001 or 127.0.0.1:80=3000";

    /// <summary>Parses a rule.</summary>
    /// <exception cref="FormatException">
    /// The string is invalid. The message shows the value and the expected format.
    /// </exception>
    internal static ListenRule Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int equals = text.LastIndexOf('=');
        int colon = equals < 0 ? -1 : text.LastIndexOf(':', equals);
        if (colon < 0)
        {
            throw new FormatException($"invalid value '{text}'. {Expected}.");
        }

        string host = text[..colon];
        return new ListenRule(
            host.Length == 0 ? null : ParseHost(text, host),
            ParsePort(text, text[(colon + 1)..equals], min: 0),
            ParsePort(text, text[(equals + 1)..], min: 1)
        );
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{(Address is null ? "" : new IPEndPoint(Address, 0).ToString()[..^2])}:{Port}={ProgramPort}"
        );

    // An IPv6 address must be in brackets because of the colons.
    private static IPAddress ParseHost(string text, string host)
    {
        bool isBracketed = host is ['[', .., ']'];
        return
            IPAddress.TryParse(isBracketed ? host[1..^1] : host, out IPAddress? address)
            && isBracketed == host.Contains(':', StringComparison.Ordinal)
            ? address
            : throw new FormatException(
                $"invalid host '{host}' in '{text}'. Expected an IP address of this machine, such as 127.0.0.1 or "
                    + "[::1]. Omit the host to listen on all addresses."
            );
    }

    private static int ParsePort(string text, string port, int min) =>
        int.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
        && number >= min
        && number <= IPEndPoint.MaxPort
            ? number
            : throw new FormatException($"invalid port '{port}' in '{text}'. Expected a number from {min} to 65535.");
}
