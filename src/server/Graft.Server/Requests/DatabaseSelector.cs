using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Sqlite;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>The database that a client asks for. With neither a name nor an ID, that is the default database.</summary>
/// <remarks>
/// libSQL's server reads the name from two headers and from the path (<c>libsql-server/src/http/user/</c>,
/// <c>db_factory.rs</c> and <c>mod.rs</c>). That server also uses the first label of the host name, which Graft does
/// only under a <see cref="DatabaseDomain"/>.
/// </remarks>
internal readonly record struct DatabaseSelector(string? Name, GroupId? Id)
{
    internal const string Header = "x-namespace";
    internal const string BinaryHeader = "x-namespace-bin";
    internal const string IdHeader = "X-Graft-Database-Id";
    internal const string Parameter = "database";
    internal const string IdParameter = "database_id";

    private const string EmptyName = "the database name is empty; specify a name, such as default";
    private const string PathPrefix = "/dev/";

    // "database=" in base64. Its nine bytes fill whole groups, so the rest can be decoded separately.
    private const string LoginPrefix = "ZGF0YWJhc2U9";
    private const string Scheme = "Basic ";

    internal bool IsDefault => DatabaseNames.IsDefault(Name) && (Id is null || Id == GraftNode.DefaultGroup);

    /// <summary>The error message for a missing database.</summary>
    internal string NotFound =>
        Id is { } id ? $"the database with ID {Format(id)} was dropped, or never existed; select a database by name"
        : Name is "" ? EmptyName
        : $"database '{Name}' not found; check the name, or create it with: graft database create {Name}";

    internal static string Format(GroupId id) => id.Value.ToString(CultureInfo.InvariantCulture);

    /// <exception cref="RequestRefusedException">The text isn't an ID.</exception>
    internal static GroupId ParseId(string? text) =>
        ulong.TryParse(
            text is ['g', .. var digits] ? digits : text,
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out ulong id
        )
        && id > 0
            ? new GroupId(id)
            : throw new RequestRefusedException("a database ID must be a number from graft database list");

    /// <summary>Selects a database by a name that hasn't been checked.</summary>
    /// <remarks>An empty value would remove the header, so an empty name becomes an invalid one.</remarks>
    internal static void AddHeader(HttpRequest request, string name) =>
        request.Headers.Append(Header, name.Length == 0 ? "/" : Uri.EscapeDataString(name));

    /// <summary>Replaces the prefix <c>/dev/NAME</c> with a header, so that later checks see the real path.</summary>
    internal static void RemovePrefix(HttpRequest request)
    {
        if (request.Path.Value is { } path && path.StartsWith(PathPrefix, StringComparison.Ordinal))
        {
            string[] parts = path[PathPrefix.Length..].Split('/', 2);
            AddHeader(request, parts[0]);
            request.PathBase = new PathString(PathPrefix + parts[0]);
            request.Path = new PathString(parts is [_, var rest] ? $"/{rest}" : "/");
        }
    }

    /// <summary>Replaces the prefix of the username <c>database=NAME,USER</c> with a header.</summary>
    /// <remarks>gorqlite and pyrqlite send neither the path nor the parameters of their URL.</remarks>
    internal static void RemoveLoginPrefix(HttpRequest request)
    {
        ReadOnlySpan<char> text =
            request.Headers.Authorization is [{ } value] && value.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
                ? value.AsSpan(Scheme.Length).TrimStart()
                : default;
        if (!text.StartsWith(LoginPrefix, StringComparison.Ordinal))
        {
            return;
        }

        ReadOnlySpan<char> encoded = text[LoginPrefix.Length..];
        byte[] login = new byte[encoded.Length];
        int count = Convert.TryFromBase64Chars(encoded, login, out int written) ? written : 0;
        int end = login.AsSpan(0, count).IndexOfAny((byte)',', (byte)':');
        AddHeader(request, Encoding.UTF8.GetString(login, 0, Math.Max(end, 0)));
        int start = end >= 0 && login[end] == ',' ? end + 1 : count;
        request.Headers.Authorization = Scheme + Convert.ToBase64String(login, start, count - start);
    }

    /// <summary>Returns whether a selector's value is anything but a name of the default database.</summary>
    internal static bool IsOther(string? name) => string.IsNullOrEmpty(name) || !DatabaseNames.IsDefault(name);

    /// <summary>Returns whether a header selects a namespace other than the default database.</summary>
    internal static bool HasNamespace(HttpRequest request) =>
        (request.Headers[Header] is { Count: > 0 } names && names.Any(IsOther))
        || (
            request.Headers[BinaryHeader] is { Count: > 0 } encoded
            && encoded.Any(static each => !Base64Url.IsValid(each) || IsOther(Decode(each ?? "")))
        );

    /// <summary>Reads all selectors of a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="names">The values of <see cref="Parameter"/>.</param>
    /// <param name="hasId">Whether to read <see cref="IdParameter"/>.</param>
    /// <exception cref="RequestRefusedException">A selector is malformed, or two of them differ.</exception>
    internal static DatabaseSelector Of(HttpRequest request, IReadOnlyList<string> names, bool hasId)
    {
        DatabaseSelector selector = default;
        foreach (string? name in request.Headers[Header])
        {
            selector = selector.With(name ?? "");
        }

        foreach (string? name in request.Headers[BinaryHeader])
        {
            selector = selector.With(Decode(name ?? ""));
        }

        foreach (string name in names)
        {
            selector = selector.With(name);
        }

        foreach (string? id in request.Headers[IdHeader])
        {
            selector = selector.With(ParseId(id));
        }

        foreach (string? id in hasId ? request.Query[IdParameter] : default)
        {
            selector = selector.With(ParseId(id));
        }

        return selector;
    }

    internal static RequestRefusedException Conflict(string first, string second) =>
        new(
            $"the request selects two databases, '{first}' and '{second}'; check its host, path, parameters and headers"
        );

    // Binary gRPC metadata is base64, with or without padding. No valid name has an encoding with + or /.
    private static string Decode(string text) =>
        Base64Url.IsValid(text)
            ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(text))
            : throw new RequestRefusedException($"{BinaryHeader} must be the name of a database in base64");

    private DatabaseSelector With(string text)
    {
        if ((text.Length == 0 ? EmptyName : DatabaseNames.FindProblem(text)) is { } problem)
        {
            throw new RequestRefusedException(problem);
        }

        string name = DatabaseNames.Normalize(text);
        return Name is null || Name == name ? this with { Name = name } : throw Conflict(Name, name);
    }

    private DatabaseSelector With(GroupId id) =>
        Id is { } other && other != id ? throw Conflict(Format(other), Format(id)) : this with { Id = id };
}
