namespace Graft.Server;

/// <summary>A request's login to a named database, which may not exist.</summary>
/// <param name="Name">The database's name.</param>
/// <param name="Logins">Authenticates the database's callers.</param>
/// <param name="Caller">The caller, or null if the request isn't authenticated.</param>
internal sealed record DatabaseLogin(string Name, HttpLogins Logins, Caller? Caller);
