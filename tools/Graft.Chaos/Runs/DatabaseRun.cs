using Graft.Data;

namespace Graft.Chaos;

/// <summary>Tests the database of <c>graft start</c> over four protocols.</summary>
internal sealed class DatabaseRun : LayerRun
{
    private const int ClientsOfEach = 2;

    // The extra machines outside the cluster: Guest joins and leaves it, and Vault restores its backups.
    private const int Guest = Count + 1;
    private const int Vault = Count + 2;

    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMinutes(5);

    private readonly History _history;
    private readonly string? _released;
    private readonly bool _hasLogins;
    private ClusterLogin? _login;
    private Rollout? _rollout;
    private ResourcePressure? _pressure;
    private DatabaseFaults? _faults;
    private DatabaseClient[] _clients = [];
    private DatabaseClient? _judge;
    private ChangeSubscribers? _subscribers;

    internal DatabaseRun(ChaosOptions options, MachineNetwork network, string? released)
        : base(options, network)
    {
        _released = released;
        _history = new History(Path.Join(Root, "history.jsonl"));

        // A released version's commands may read different environment variables.
        _hasLogins = Random.Chance(500) && released is null;
    }

    protected override IReadOnlyList<string> InstalledAtFirst =>
        _released is null ? base.InstalledAtFirst : [Environment.ProcessPath!, _released];

    private ClusterCommands Commands => new(Machines, Nodes);

    private Uri[] Urls => [.. Nodes.Select(node => new Uri($"{(_login is null ? "http" : "https")}://{node}/"))];

    public override void Dispose()
    {
        Array.ForEach(_clients, static client => client.Dispose());
        _judge?.Dispose();
        _subscribers?.Dispose();
        _history.Dispose();
        base.Dispose();
    }

    protected override IReadOnlyList<string> ArgumentsFor(int machine) =>
        [.. StartOf(machine, Nodes), .. _released is null ? [] : (ReadOnlySpan<string>)["--no-bootstrap"]];

    protected override MachineFaults NewFaults() =>
        new(Machines, Network, Timeline, Findings, hasProgram: false, Options.Only, () => _faults!.Now);

    protected override async Task PrepareAsync()
    {
        Machine guest = NewMachine(Guest, StartOf(Guest, Nodes));
        Machine vault = NewMachine(Vault, StartOf(Vault, [AddressOf(Vault)]));
        if (_hasLogins)
        {
            string[] hosts = [.. Enumerable.Range(1, Places).Select(each => AddressOf(each).Split(':')[0])];
            _login = await ClusterLogin.CreateAsync(Path.Join(Root, "keys"), vault, hosts);
            foreach (Machine machine in (Machine[])[.. Machines, guest, vault])
            {
                _login.Give(machine);
            }
        }

        foreach (Machine machine in Options.StartsWithStatements ? Machines : [])
        {
            machine.Environment["GRAFT_REPLICATION"] = "statements";
        }

        Console.WriteLine(_hasLogins ? "  with authentication and TLS" : "  without authentication or TLS");
        ClusterCommands commands = Commands;
        _faults = new DatabaseFaults(
            Machines,
            Nodes,
            new TransientMember(guest, commands, Findings),
            new RestoredBackups(vault, commands, _history, Findings),
            Timeline,
            Findings
        )
        {
            HasReleased = _released is not null,
        };
        _pressure = Options.DiskMegabytes is { } size ? new ResourcePressure(Machines, size, Timeline, Findings) : null;
        await (_pressure?.PrepareAsync() ?? _faults.PrepareAsync(Root, Random.Fork()));
    }

    protected override Task CleanAsync() => _pressure?.CleanAsync() ?? _faults?.CleanAsync() ?? Task.CompletedTask;

    protected override async Task BeginAsync(CancellationToken cancellation)
    {
        ClusterCommands commands = Commands;
        if (_released is not null)
        {
            _rollout = new Rollout(Machines, commands, InstalledAtFirst, Timeline, Findings, Random.Fork());
        }

        string? alone = _released is null ? null : await commands.FoundAsync(cancellation);
        if ((alone ?? await commands.WaitUntilCompleteAsync(cancellation)) is { } wrong)
        {
            Findings.Add($"the cluster still hasn't formed {wrong}");
            return;
        }

        // An upgraded node that has lost its disk would refuse to start with the setting.
        foreach (Machine machine in Machines)
        {
            machine.Environment.Remove("GRAFT_REPLICATION");
        }

        if (_login is not null && await _login.MakeTokenAsync(commands, cancellation) is { } refused)
        {
            Findings.Add($"failed to create a token {refused}");
            return;
        }

        // Retained row changes would take the database beyond the size that the small disks are meant for.
        if (_released is null && _pressure is null)
        {
            if (await commands.EnableChangesAsync(cancellation) is { } off)
            {
                Findings.Add($"failed to turn row changes on {off}");
                return;
            }

            _subscribers = new ChangeSubscribers(Urls, NewClient(), NewSource(), Random.Fork(), Findings);
        }

        var counter = new ValueCounter();
        _clients =
        [
            .. Enumerable
                .Range(1, ClientsOfEach)
                .SelectMany(_ => (IDatabase[])[NewHttp(), NewHttp(isQueued: true), NewHrana(), NewData(), NewNative()])
                .Select((database, place) => CreateClient($"{database.Name}{place}", database, counter)),
        ];
        _judge = CreateClient("judge", NewHttp(), counter);
        using CancellationTokenSource timeout = NewTimeout(cancellation);
        using HttpDatabase database = NewHttp();
        while (
            await database.WriteAsync(DatabaseSchema.Statements) is { Outcome: not Operation.Ok } failed
            && !failed.Why.Contains("already exists", StringComparison.Ordinal)
        )
        {
            if (timeout.IsCancellationRequested)
            {
                Findings.Add($"timed out waiting for the cluster to accept writes: {failed.Why}");
                return;
            }

            await Task.Delay(200, cancellation);
        }
    }

    protected override Task CallAsync(CancellationToken stop) =>
        Task.WhenAll(
            _clients
                .Select(client => Task.Run(() => client.RunAsync(stop), CancellationToken.None))
                .Append(StrainAsync(stop))
        );

    protected override async Task<bool> AdvanceAsync(CancellationToken cancellation)
    {
        if (_rollout is null)
        {
            await _faults!.MakeAloneAsync(Random, Options.Only, cancellation);
            return true;
        }

        if (!await _rollout.AdvanceAsync(cancellation))
        {
            return false;
        }

        _rollout = null;
        _faults!.HasReleased = false;
        if (Options.StartsWithStatements)
        {
            await SwitchAsync(cancellation);
        }

        using CancellationTokenSource timeout = NewTimeout(cancellation);
        using DataDatabase database = NewData();
        const string Nothing = "UPDATE accounts SET balance = balance WHERE id = 1";
        while (await database.WriteAsync([Nothing, Nothing]) is { Outcome: not Operation.Ok } failed)
        {
            if (timeout.IsCancellationRequested)
            {
                Findings.Add($"all nodes are upgraded, but interactive transactions still fail: {failed.Why}");
                break;
            }

            await Task.Delay(200, cancellation);
        }

        // After a switch, the new mode must also meet some faults.
        return !Options.StartsWithStatements;
    }

    protected override async Task JudgeAsync(string when, CancellationToken cancellation)
    {
        if (_pressure is not null)
        {
            using HttpDatabase database = NewHttp();
            await _pressure.CheckAsync(database, when, cancellation);
        }

        using CancellationTokenSource timeout = NewTimeout(cancellation);
        foreach ((string kind, string key, string sql) in DatabaseSchema.Whole)
        {
            Operation? found = await _judge!.InsistAsync(kind, key, sql, timeout.Token);
            cancellation.ThrowIfCancellationRequested();
            if (found is null)
            {
                Findings.Add($"{when}: reads didn't succeed within {RetryTimeout.TotalMinutes} minutes");
                return;
            }
        }

        foreach (string wrong in HistoryChecker.Check(_history.ToJudge))
        {
            Findings.Add($"{when}: {wrong}");
        }
    }

    protected override async Task EndAsync(CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = NewTimeout(cancellation);
        foreach (
            string list in _history
                .All.Where(static each => each.Kind == "append")
                .Select(static each => each.Key)
                .Distinct(StringComparer.Ordinal)
        )
        {
            await _judge!.InsistAsync("items", list, DatabaseSchema.ReadList(list), timeout.Token);
        }

        await JudgeAsync("at the end", cancellation);
        using HttpDatabase database = NewHttp();
        if (
            _subscribers is { } subscribers
            && await ClusterCommands.InsistAsync(() => subscribers.CompareAsync(database), cancellation) is { } differs
        )
        {
            Findings.Add($"the subscribers haven't caught up {differs}");
        }

        if (
            Options.StartsWithStatements && await Commands.WaitForReplicationAsync("effects", cancellation) is { } wrong
        )
        {
            Findings.Add($"the cluster doesn't replicate effects {wrong}");
        }
    }

    protected override string Describe()
    {
        ILookup<string, Operation> all = _history.All.ToLookup(static each => each.Outcome, StringComparer.Ordinal);
        int writes = all[Operation.Ok].Count(static each => each.Value is not null);
        return $"{writes} writes and {all[Operation.Ok].Count() - writes} reads succeeded, "
            + $"{all[Operation.Failed].Count()} "
            + $"failed, {all[Operation.Unknown].Count()} unknown"
            + (_pressure is null ? "" : $"; {_pressure.Summary}")
            + (_subscribers is null ? "" : $"; {_subscribers.Summary}");
    }

    private static CancellationTokenSource NewTimeout(CancellationToken cancellation)
    {
        var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(RetryTimeout);
        return timeout;
    }

    private async Task StrainAsync(CancellationToken stop)
    {
        if (_pressure is not null)
        {
            using HttpDatabase writer = NewHttp();
            using HttpDatabase reader = NewHttp();
            await using GraftDataSource source = NewSource();
            await _pressure.RunAsync(writer, reader, source, Commands, Random.Fork(), stop);
        }
    }

    // The leader has usually converted the database by now, but may be waiting after an attempt that a fault ended.
    // Another fault overlaps the command, which may therefore have to be repeated.
    private async Task SwitchAsync(CancellationToken cancellation)
    {
        Timeline.Begin("switched to effects", "all machines");
        Task fault = NewFaults().MakeAsync(Random.Fork(), cancellation);
        string? wrong = await Commands.SwitchToEffectsAsync(cancellation);
        await fault;
        if (wrong is not null)
        {
            Findings.Add($"all nodes are upgraded, but the switch to effects replication still fails {wrong}");
        }
    }

    // Use a long election timeout: on a busy machine, a leader is often silent for half a second.
    private string[] StartOf(int machine, IReadOnlyList<string> cluster) =>
        [
            "start",
            AddressOf(machine),
            "-c",
            string.Join(',', cluster),
            "--data",
            "data",
            "--election-timeout",
            "3s",
            .. _hasLogins ? [] : (ReadOnlySpan<string>)["--allow-anonymous"],
        ];

    private DatabaseClient CreateClient(string name, IDatabase database, ValueCounter counter) =>
        new(name, database, _history, counter, Random.Fork());

    private NodeChoice NewChoice() => new(Urls, Random.Fork());

    private HttpDatabase NewHttp(bool isQueued = false) => new(NewChoice(), NewClient(), isQueued);

    private HranaDatabase NewHrana() => new(NewChoice(), NewClient());

    private DataDatabase NewData() => new(NewSource());

    private GraftDataSource NewSource()
    {
        var settings = new GraftConnectionStringBuilder { Host = string.Join(',', Nodes) };
        _login?.Give(settings);
        return new GraftDataSource(settings.ConnectionString);
    }

    private NativeDatabase NewNative() => new(Nodes, _login);

    private HttpClient NewClient()
    {
        HttpClient http = _login?.NewHttp() ?? new HttpClient();
        http.Timeout = TimeSpan.FromSeconds(30);
        return http;
    }
}
