namespace Graft.Run;

/// <summary>Thrown when connecting to the application times out. Nothing was sent.</summary>
internal sealed class AppUnavailableException(string reason) : IOException(reason);
