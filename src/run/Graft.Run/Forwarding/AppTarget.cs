namespace Graft.Run;

/// <summary>Describes a connection to the application.</summary>
/// <param name="Port">The application's loopback port.</param>
/// <param name="WaitsForFiles">
/// Whether the application's output is delayed until the files that it closed or renamed earlier are replicated.
/// </param>
internal readonly record struct AppTarget(int Port, bool WaitsForFiles = false);
