namespace Graft.Run;

/// <summary>Thrown when a tunnel closes before the end of the application's output.</summary>
internal sealed class TunnelAbortedException(bool hadOutput)
    : IOException("The machine that runs the application failed or aborted the response. See its log.")
{
    /// <summary>Whether the application had sent anything through the tunnel, such as an earlier response.</summary>
    internal bool HadOutput => hadOutput;
}
