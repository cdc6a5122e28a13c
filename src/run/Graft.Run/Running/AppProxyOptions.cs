namespace Graft.Run;

/// <summary>A port on which a machine accepts requests for the application.</summary>
/// <param name="Rule">The listen port and the application's port.</param>
/// <param name="Mode">How the application learns the client's address.</param>
internal sealed record AppProxyOptions(ListenRule Rule, ForwardMode Mode);
