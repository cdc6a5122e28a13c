using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>A path and its handlers.</summary>
/// <param name="Path">The path.</param>
/// <param name="Needs">The required permission.</param>
/// <param name="IsPrefix">Whether longer paths also match, as in rqlite.</param>
internal sealed record Route(string Path, RequiredPermission Needs, bool IsPrefix = false)
{
    internal Func<RequestContext, Task>? Get { get; init; }

    /// <summary>
    /// Whether the response of <see cref="Get"/> is endless or a whole database. <c>HEAD</c> isn't supported for such
    /// routes.
    /// </summary>
    internal bool IsStream { get; init; }

    /// <summary>Whether <see cref="Get"/> returns a copy of all data or accounts, and is therefore audited.</summary>
    internal bool IsBackup { get; init; }

    internal Func<RequestContext, Task>? Post { get; init; }

    /// <summary>Whether <see cref="Post"/> changes neither data nor cluster state.</summary>
    internal bool PostReads { get; init; }

    internal Func<RequestContext, Task>? Delete { get; init; }

    internal OptionTable GetOptions { get; init; } = OptionTable.Default;

    internal OptionTable PostOptions { get; init; } = OptionTable.Default;

    internal OptionTable DeleteOptions { get; init; } = OptionTable.Default;

    /// <summary>Whether changes are audited even though ordinary users may request them.</summary>
    internal bool AuditsAllUsers { get; init; }

    /// <summary>The permission required for methods other than <c>GET</c>, if different.</summary>
    internal RequiredPermission? NeedsToChange { get; init; }

    /// <summary>Whether the route belongs to no database. The accounts of named databases may not use it.</summary>
    internal bool IsClusterWide { get; init; }

    /// <summary>Whether the handler demands a login itself, although <see cref="Needs"/> requires none.</summary>
    internal bool Authenticates { get; init; }

    internal DatabaseSelection Selects { get; init; }

    /// <summary>How the route honors <c>Idempotency-Key</c>, unless <see cref="PostReads"/> is set.</summary>
    internal KeyHandling Keys { get; init; }

    internal string Methods =>
        string.Join(
            ", ",
            new[] { (Get, "GET"), (Post, "POST"), (Delete, "DELETE") }
                .Where(static each => each.Item1 is not null)
                .Select(static each => each.Item2)
        );

    /// <summary>The supported methods including <c>HEAD</c>, for the <c>Allow</c> header.</summary>
    internal string Allowed => Get is null || IsStream ? Methods : $"{Methods}, HEAD";

    /// <summary>Whether the route can return a database's schema or rows.</summary>
    internal bool ReadsData =>
        Selects != DatabaseSelection.None && Needs is not (RequiredPermission.Nothing or RequiredPermission.Login);

    /// <summary>Returns whether this method can change a database's rows, accounts or settings.</summary>
    internal bool MayWrite(string method) =>
        (method == HttpMethods.Post || method == HttpMethods.Delete) && !PostReads && Keys != KeyHandling.Harmless;

    internal bool Matches(string path) => IsPrefix ? path.StartsWith(Path, StringComparison.Ordinal) : path == Path;

    internal RequiredPermission NeedsOf(string method) =>
        method == HttpMethods.Get || method == HttpMethods.Head ? Needs : NeedsToChange ?? Needs;

    /// <summary>Returns the options that a method accepts. A request with any other option is refused.</summary>
    internal OptionTable OptionsOf(string method) =>
        method == HttpMethods.Post ? PostOptions
        : method == HttpMethods.Delete ? DeleteOptions
        : GetOptions;

    /// <summary>
    /// Returns the handler for a method. <c>HEAD</c> uses the <c>GET</c> handler, and the web server sends only the
    /// headers (RFC 9110, section 9.3.2).
    /// </summary>
    internal Func<RequestContext, Task>? HandlerOf(string method) =>
        method == HttpMethods.Get || (method == HttpMethods.Head && !IsStream) ? Get
        : method == HttpMethods.Post ? Post
        : method == HttpMethods.Delete ? Delete
        : null;
}
