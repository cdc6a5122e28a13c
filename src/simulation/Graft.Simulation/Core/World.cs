using System.Globalization;
using Graft.Consensus;

namespace Graft.Simulation.Core;

/// <summary>
/// A cluster of real Raft cores on simulated machines, with virtual time, network, disks, clocks and clients.
/// </summary>
/// <remarks>
/// <para>
/// There are two main phases. The first injects the kinds of fault that the seed selects, and mainly checks safety.
/// Then the faults stop, a sufficient subset of the cluster is healed, the remaining nodes follow later, and the
/// cluster must settle.
/// </para>
/// <para>
/// An event is one input to one core followed by a <see cref="CoreNode.Turn"/>, which some seeds defer for several
/// inputs. All randomness comes from the seed, with one stream per subsystem, so that adding a random choice to one
/// stream doesn't shift the others.
/// </para>
/// </remarks>
internal sealed partial class World
{
    /// <summary>The maximum number of machines over a world's lifetime.</summary>
    internal const int SlotsMax = 24;

    private readonly SwarmOptions _options;
    private readonly RunSettings _settings;
    private readonly EventQueue _queue;
    private readonly Network _network;
    private readonly Slab _slab = new();
    private readonly Ledger _ledger = new();
    private readonly ClusterInvariants _cluster = new();
    private readonly Tally _tally = new();
    private readonly List<SimNode> _nodes = [];
    private readonly WorldRandom _random;
    private readonly RunRecord _run = new();
    private readonly Action<string>? _trace;
    private readonly long _t;

    private long _time;

    private World(ulong seed, RunSettings settings)
    {
        var random = new SeededRandom(seed);
        _settings = settings;
        _trace = settings.Trace;
        _options = SwarmOptions.Draw(seed, random.Fork());
        _queue = new EventQueue(random.Fork());
        _network = new Network(_options, random.Fork(), SlotsMax, _tally);
        _random = new WorldRandom(random);
        _t = _options.ElectionTimeout.Ticks;
    }

    internal static ClusterId Cluster => new(0x6AF7);

    /// <summary>Runs one seed from bootstrap through all of its phases, or until the first violation.</summary>
    public static SeedReport Run(ulong seed, RunSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var world = new World(seed, settings);
        (string? failure, string? where) = (null, null);
        try
        {
            world.Bootstrap();
            world.Play();
        }
        catch (InvariantViolationException violation)
        {
            (failure, where) = (violation.Message, violation.StackTrace);
        }
#pragma warning disable CA1031 // Any exception fails this seed only.
        catch (Exception crash)
#pragma warning restore CA1031
        {
            (failure, where) = ($"{crash.GetType().Name}: {crash.Message}", crash.StackTrace);
        }

        world.Trace(-1, failure is null ? "run passed" : $"FAILED {failure}");
        return new SeedReport
        {
            Seed = seed,
            Options = world._options.ToString(),
            Events = world._run.Events,
            Simulated = new TimeSpan(world._time),
            Digest = world._run.Digest,
            Acknowledged = world._ledger.Acknowledged,
            ReadsServed = world._ledger.ReadsServed,
            Tally = world._tally,
            Failure = failure,
            Where = where,
        };
    }

    private void Bootstrap()
    {
        var members = new List<Member>();
        for (int i = 0; i < _options.Voters; i++)
        {
            members.Add(
                new Member(new NodeId((ulong)i), MemberRole.Voter, IsWitness: i >= _options.Voters - _options.Witnesses)
            );
        }

        for (int i = 0; i < _options.Learners; i++)
        {
            members.Add(new Member(new NodeId((ulong)(_options.Voters + i)), MemberRole.Learner));
        }

        var initialMembership = Membership.Of(members);
        foreach (Member member in initialMembership.Members)
        {
            AddMachine(new CoreDisk(initialMembership), member.IsWitness);
        }

        foreach (SimNode node in _nodes.ToArray())
        {
            Start(node);
        }

        _queue.Add(_time + 1, EventKind.Client, 0, 0, 0);
        _queue.Add(_time + 1, EventKind.Nemesis, 0, 0, 0);
        _queue.Add(_time + _t, EventKind.Sweep, 0, 0, 0);
        long length = Math.Max(TimeSpan.FromSeconds(_settings.Seconds).Ticks, 60 * _t);
        _queue.Add(_time + length, EventKind.Act, 0, 0, 0);
    }

    private SimNode AddMachine(CoreDisk disk, bool isWitness)
    {
        var node = new SimNode(_nodes.Count, disk, isWitness) { Clock = DrawClock() };
        _nodes.Add(node);
        return node;
    }

    // Start most clocks just before a boundary, so that they cross it soon: zero, the limits of 32-bit milliseconds, a
    // double's 53 bits, or 2^62 ticks.
    private DriftingClock DrawClock()
    {
        long edge = _random.Hosts.Next(0, 7) switch
        {
            0 => 0,
            1 => int.MaxValue * TimeSpan.TicksPerMillisecond,
            2 => uint.MaxValue * TimeSpan.TicksPerMillisecond,
            3 => 1L << 53,
            4 => 1L << 62,
            5 => -TimeSpan.TicksPerDay,
            6 => TimeSpan.TicksPerSecond * 20,
            _ => 1L << 40,
        };
        long before = (long)_random.Hosts.NextBelow((ulong)(20 * TimeSpan.TicksPerSecond));

        // Stay just inside the bound, so that rounding to whole ticks doesn't count as drift.
        int bound = _options.DriftPerMille * 990;
        return new DriftingClock(edge - before - _time, bound == 0 ? 0 : _random.Hosts.Next(-bound, bound));
    }

    private void Play()
    {
        while (!_act.IsOver)
        {
            SimEvent next = _queue.Take();
            Invariant.Check(next.At >= _time, next.At, _time);
            _time = next.At;
            _run.Count(_time, _t);
            Dispatch(next);
        }
    }

    private void Dispatch(in SimEvent e)
    {
        if (e.Kind < EventKind.Resume)
        {
            SimNode node = _nodes[e.Node];
            if (e.Life != 0 && e.Life != node.Life)
            {
                if (e.Kind == EventKind.Load)
                {
                    _slab.Take(e.Argument);
                }

                return;
            }

            if (!_act.HasFaults && e.Kind >= EventKind.Transfer)
            {
                // Drop operator requests and faults that were scheduled during the first phase.
                return;
            }

            if (node.IsPaused)
            {
                node.Backlog.Add(e);
                return;
            }

            Step(node, e);
            return;
        }

        switch (e.Kind)
        {
            case EventKind.Resume:
                if (e.Life == _nodes[e.Node].Life)
                {
                    Resume(_nodes[e.Node]);
                }

                break;
            case EventKind.Restart:
                if (e.Life == _nodes[e.Node].Life)
                {
                    Start(_nodes[e.Node]);
                }

                break;
            case EventKind.CrashNow:
                if (_act.HasFaults && e.Life == _nodes[e.Node].Life)
                {
                    Crash(_nodes[e.Node], (long)e.Argument);
                }

                break;
            case EventKind.Heal:
                if (e.Argument == _partition && _act.HasFaults)
                {
                    _network.Uncut();
                    Trace(-1, "partition healed");
                }

                break;
            case EventKind.Clog:
                if (_act.HasFaults)
                {
                    ClogInto(e.Node, (long)e.Argument);
                }

                break;
            case EventKind.Cut:
                if (_act.HasFaults)
                {
                    _network.CutBoth(e.Node, (int)e.Argument);
                }

                break;
            case EventKind.Mute:
                if (_act.HasFaults)
                {
                    Isolate(e.Node, inward: false, outward: true);
                }

                break;
            case EventKind.Release:
                if (e.Argument == _held.Number)
                {
                    Release(_nodes[_held.To], null);
                }

                break;
            case EventKind.Ask:
                RepeatRead(e.Argument);
                break;
            case EventKind.Nemesis:
                InjectNextFault();
                break;
            case EventKind.Client:
                CallClient();
                break;
            case EventKind.Sweep:
                Sweep();
                break;
            case EventKind.LosePower:
                if (e.Argument == 0)
                {
                    LosePower();
                }
                else
                {
                    Forget(_nodes[_act.Settled.Slot], _nodes[e.Node]);
                }

                break;
            default:
                Act();
                break;
        }
    }

    private Instant Now(SimNode node) => node.Clock.Read(_time);

    private void Trace(int slot, string text)
    {
        if (_trace is { } trace)
        {
            trace(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{_time / 10_000.0, 12:0.000} {(slot < 0 ? "--" : $"n{slot}"), -4} {text}"
                )
            );
        }
    }
}
