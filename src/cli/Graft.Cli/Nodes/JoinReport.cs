namespace Graft.Cli;

/// <summary>Reports a node's progress in joining a cluster, with one line per phase.</summary>
internal sealed class JoinReport(Invocation run, string displayName) : IProgress<CatchUpProgress>
{
    private CatchUpPhase? _phase;

    public void Report(CatchUpProgress value)
    {
        if (_phase != value.Phase)
        {
            _phase = value.Phase;
            run.Inform(
                $"        {value.ToString().Replace(value.Member.Id.ToString(), displayName, StringComparison.Ordinal)}"
            );
        }
    }
}
