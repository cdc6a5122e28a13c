using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The domain under which the host name <c>NAME.DOMAIN</c> selects a database.</summary>
/// <remarks>
/// libSQL's server uses the first label of any host name (<c>split_namespace</c> in
/// <c>libsql-server/src/http/user/db_factory.rs</c>). Here the name is everything before the domain, because a name may
/// contain dots.
/// </remarks>
/// <param name="setting">The value of <see cref="ServerOptions.DatabaseDomain"/>.</param>
internal readonly struct DatabaseDomain(string? setting)
{
    /// <summary>Describes the valid domains, for error messages.</summary>
    internal const string Syntax = "a domain such as db.example, without a scheme, port or wildcard";

    private readonly string? _domain = "none".Equals(setting, StringComparison.OrdinalIgnoreCase) ? null : setting;

    /// <summary>Whether the operator has chosen a domain, or <c>none</c>.</summary>
    internal bool IsConfigured { get; } = setting is not null;

    // A last label that starts with a digit would match IP addresses.
    internal static bool IsValid(string text) =>
        text.Split('.').All(static label => label.Length > 0 && label.All(IsOfLabel))
        && !char.IsAsciiDigit(text[text.LastIndexOf('.') + 1]);

    /// <summary>Returns whether a host is the domain itself or a name under it.</summary>
    internal bool Contains(string host) =>
        string.Equals(host, _domain, StringComparison.OrdinalIgnoreCase) || FindName(host) is not null;

    /// <summary>Returns the unchecked name that a host selects; null if the host isn't under the domain.</summary>
    internal string? FindName(string host)
    {
        ReadOnlySpan<char> text = host.AsSpan().TrimEnd('.');
        return
            _domain is not null
            && text.EndsWith(_domain, StringComparison.OrdinalIgnoreCase)
            && text[..^_domain.Length] is [.. var name, '.']
            ? name.ToString()
            : null;
    }

    /// <summary>Adds the header that selects the host's database, and that a relayed request keeps.</summary>
    internal void AddSelector(HttpRequest request)
    {
        if (_domain is not null && FindName(request.Host.Host) is { } name)
        {
            DatabaseSelector.AddHeader(request, name);
        }
    }

    private static bool IsOfLabel(char each) => char.IsAsciiLetterOrDigit(each) || each is '-' or '_';
}
