namespace Graft.EndToEnd.Tests.Programs;

/// <summary>A third-party application that is unaware of Graft and runs as its manual describes.</summary>
internal interface IApplication
{
    /// <summary>The application's SQLite files, relative to its working directory.</summary>
    string[] Databases { get; }

    /// <summary>The directories to replicate. If there are any, Graft must discover the databases in them.</summary>
    string[] Directories => [];

    /// <summary>Writes the settings, which are the same on every machine, into a machine's directory.</summary>
    void Configure(string directory);

    /// <summary>
    /// Returns a command line that initializes an empty database and then serves this port of 127.0.0.1.
    /// </summary>
    string[] Command(int port);

    /// <summary>Logs in with the account created during setup, or by registering.</summary>
    Task LogInAsync(HttpClient browser, CancellationToken cancellation);

    /// <summary>
    /// Creates an item with this name as the logged-in user. Throws unless the application acknowledges it.
    /// </summary>
    /// <exception cref="HttpRequestException">The write was not acknowledged, so its outcome is unknown.</exception>
    Task AddAsync(HttpClient browser, string name, CancellationToken cancellation);

    /// <summary>Returns a listing of all item names, as the logged-in user sees it.</summary>
    Task<string> ListAsync(HttpClient browser, CancellationToken cancellation);
}
