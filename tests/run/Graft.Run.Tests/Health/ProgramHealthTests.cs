using Graft.Network;

namespace Graft.Run.Tests;

public sealed class ProgramHealthTests
{
    private const string Problem = "GET /health returned status 500";

    private readonly SteppedClock _clock = new();
    private readonly ProgramHealth _health;
    private readonly ApplicationDelays _delays;

    public ProgramHealthTests()
    {
        _delays = new ApplicationDelays(_clock);
        _health = new ProgramHealth(_clock);
        _health.SetLeader(true);
    }

    [Fact]
    public void A_crash_loop_never_counts_as_up()
    {
        var states = new List<ProgramState>();

        for (int crash = 0; crash < 3; crash++)
        {
            _health.Failed("crashed");
            states.Add(_health.State);
            _health.Passed();
            _clock.Advance(9);
            states.Add(_health.State);
            _health.Stopped();
        }

        Assert.Equal([ProgramState.Failing, ProgramState.Starting], states.Distinct());
        Assert.Equal(3, _health.Failures);
    }

    [Fact]
    public void A_stable_minute_resets_the_failures_but_not_the_restarts()
    {
        _health.Failed("first");
        _health.Passed();
        _clock.Advance(10);
        Assert.Equal((ProgramState.Up, 1), (_health.State, _health.Failures));

        _clock.Advance(50);
        _health.Stopped();
        _health.Failed("second");
        _clock.Advance(2);

        NodeVitals vitals = NodeVitals.TryRead(_health.Describe(new NodeVitals()).Encode())!;
        Assert.Equal(
            new NodeVitals
            {
                ProgramState = ProgramState.Failing,
                ProgramFailures = 1,
                ProgramRestarts = 2,
                ProgramFailure = "second",
                ProgramFailedAgo = TimeSpan.FromSeconds(2),
            },
            vitals
        );
    }

    [Fact]
    public void Only_a_standby_forgets_its_failures_with_time()
    {
        _health.Failed("crashed");
        _clock.Advance(600);
        Assert.Equal(1, _health.Failures);

        _health.SetLeader(false);

        Assert.Equal((ProgramState.Standby, 0), (_health.State, _health.Failures));
    }

    [Fact]
    public void Five_failed_probes_in_a_row_make_the_application_unhealthy()
    {
        HealthMonitor monitor = Monitor(grace: 300);
        string?[] probes = [null, Problem, Problem, Problem, Problem, null, Problem, Problem, Problem, Problem];

        Assert.All(probes.Select(monitor.Judge).ToArray(), Assert.Null);
        Assert.Equal(ProgramState.Up, _health.State);
        Assert.Equal($"The health check failed 5 times in a row: {Problem}.", monitor.Judge(Problem));
        Assert.NotEqual(ProgramState.Up, _health.State);
    }

    [Fact]
    public void A_starting_application_has_the_grace_period()
    {
        HealthMonitor monitor = Monitor(grace: 300);

        Assert.Equal(300, SecondsUntilUnhealthy(monitor));
        Assert.Equal($"The application is running, but {Problem}.", _health.Note);
    }

    [Theory]
    [InlineData(300, Problem, 14, true)]
    [InlineData(300, Problem, 15, false)]
    [InlineData(300, null, 0, false)]
    [InlineData(null, Problem, 0, false)]
    public void Clients_wait_a_limited_time_for_the_first_successful_check(
        int? grace,
        string? problem,
        int seconds,
        bool waits
    )
    {
        HealthMonitor monitor = Monitor(grace);

        monitor.Judge(problem);
        _clock.Advance(seconds);

        Assert.Equal(waits, monitor.IsWarmingUp);
    }

    [Fact]
    public void Without_a_health_check_a_slow_start_is_never_a_failure() =>
        Assert.Null(SecondsUntilUnhealthy(Monitor(grace: null)));

    [Fact]
    public void Probes_do_not_count_without_a_quorum() =>
        Assert.Null(SecondsUntilUnhealthy(Monitor(grace: 300, hasQuorum: false)));

    [Theory]
    [InlineData(null, 10)]
    [InlineData(Problem, 300)]
    public void Probes_count_only_after_Graft_has_stopped_delaying_the_application(string? first, int seconds)
    {
        HealthMonitor monitor = Monitor(grace: 300);
        monitor.Judge(first);

        using (_delays.Begin())
        {
            _clock.Advance(2);
            Assert.Null(SecondsUntilUnhealthy(monitor, limit: 600));
        }

        Assert.Equal(seconds, SecondsUntilUnhealthy(monitor));
    }

    [Fact]
    public void Delays_excuse_failed_probes_for_at_most_half_an_hour()
    {
        HealthMonitor monitor = Monitor(grace: 300);
        using ApplicationDelays.Wait wait = _delays.Begin();

        Assert.Equal(1800 + 300, SecondsUntilUnhealthy(monitor));
    }

    [Theory]
    [InlineData(200, 0.01, true)]
    [InlineData(1, 0.2, true)]
    [InlineData(5, 0.2, false)]
    public void Ordinary_commits_do_not_excuse_failed_probes(int commits, double seconds, bool isUnhealthy)
    {
        HealthMonitor monitor = Monitor(grace: 300);
        string? verdict = monitor.Judge(null);

        for (int probe = 0; probe < HealthMonitor.FailedProbesMax; probe++)
        {
            for (int i = 0; i < commits; i++)
            {
                using ApplicationDelays.Wait wait = _delays.Begin();
                _clock.Advance(seconds);
            }

            _clock.Advance(2 - (commits * seconds));
            verdict = monitor.Judge(Problem);
        }

        Assert.Equal(isUnhealthy, verdict is not null);
    }

    [Fact]
    public void A_running_command_extends_the_tolerance_to_the_grace_period()
    {
        HealthMonitor monitor = Monitor(grace: 300, hasCommands: true);
        monitor.Judge(null);

        Assert.Equal(300, SecondsUntilUnhealthy(monitor));
    }

    [Theory]
    [InlineData(null, null, false, "")]
    [InlineData("The disk is full.", null, true, "The disk is full.")]
    [InlineData(null, "The replicas differ.", false, "The replicas differ.")]
    public void A_problem_of_the_page_group_is_reported_as_the_nodes(
        string? halt,
        string? divergence,
        bool isHalted,
        string trouble
    )
    {
        NodeVitals vitals = PageGroupHealth.AddTo(new NodeVitals(), halt, divergence);

        Assert.Equal((isHalted, trouble.Length > 0), (vitals.IsHalted, vitals.Trouble.Length > 0));
        Assert.EndsWith(trouble, vitals.Trouble, StringComparison.Ordinal);
    }

    private HealthMonitor Monitor(int? grace, bool hasQuorum = true, bool hasCommands = false) =>
        new(
            _health,
            static _ => Task.FromResult<string?>(null),
            grace is { } seconds ? TimeSpan.FromSeconds(seconds) : null,
            _clock
        )
        {
            HasQuorum = () => hasQuorum,
            Delays = _delays,
            HasCommands = () => hasCommands,
        };

    private int? SecondsUntilUnhealthy(HealthMonitor monitor, int limit = 3600)
    {
        for (int seconds = 0; seconds < limit; seconds += 2)
        {
            if (monitor.Judge(Problem) is not null)
            {
                return seconds;
            }

            _clock.Advance(2);
        }

        return null;
    }
}
