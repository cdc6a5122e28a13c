namespace Graft.Supervisor.Tests;

/// <summary>
/// A process that commits one transaction in the same steps as SQLite. It can crash between any two steps.
/// </summary>
internal sealed class ModelWriter
{
    private readonly ModelDatabase _database;
    private readonly ModelWorld _world;
    private readonly IEnumerator<bool> _steps;

    internal ModelWriter(ModelDatabase database, ModelWorld world, bool isOutside)
    {
        _database = database;
        _world = world;
        _steps = Commit(isOutside).GetEnumerator();
    }

    internal bool IsDone { get; private set; }

    /// <summary>The system call that is waiting for the supervisor, and the page that it writes.</summary>
    internal (HeldWrite Write, ulong Page)? Call { get; private set; }

    /// <summary>The supervisor's decision: true to continue, false to fail the call.</summary>
    internal bool? Answer { get; set; }

    internal void Step()
    {
        if ((Call is null || Answer is not null) && !_steps.MoveNext())
        {
            End();
        }
    }

    public override string ToString() =>
        $"{(ReferenceEquals(_database.LockOwner, this) ? "writer" : "process")} {GetHashCode()}";

    /// <summary>Ends the process. The kernel releases its locks and cancels its system call.</summary>
    internal void End()
    {
        Call = null;
        IsDone = true;
        if (ReferenceEquals(_database.LockOwner, this))
        {
            _database.LockOwner = null;
        }
    }

    private IEnumerable<bool> Commit(bool isOutside)
    {
        while (_database.LockOwner is not null || (isOutside && _world.Guard.IsUnsettled))
        {
            yield return false;
        }

        _database.LockOwner = this;
        if (!_database.HasState)
        {
            _database.Restore();
            _world.Note($"{this} restores");
            yield return true;
        }

        Random random = _world.Random;
        WalState state = _database.State;
        if (_world.MayBeginLogAnew && state.Frames > 0 && _database.Backfilled == state.Frames && random.Next(2) == 0)
        {
            _database.BeginLogAnew(_world.Draw(), isCut: random.Next(3) == 0);
            state = _database.State;
            _world.Note($"{this} begins the log anew");
            yield return true;
        }

        _database.TryReadState(out WalState whole);
        bool isRewritten = random.Next(4) == 0;
        uint size = (uint)Math.Max(1, whole.Pages + random.Next(-3, 4));
        uint[] pages = [.. ChoosePages(random, whole.Pages, size)];
        ulong salt = state.Salt;
        if (state.Frames == 0)
        {
            salt = random.Next(2) == 0 ? _world.Draw() : salt;
            _database.WriteLogHeader(salt);
            yield return true;
        }

        ulong checksum = state.Frames == 0 ? 0 : state.Checksum;
        uint frame = state.Frames;
        var written = new List<ModelDatabase.Frame>();
        for (int place = 0; place < pages.Length; place++)
        {
            bool isLast = place == pages.Length - 1;
            var header = new FrameHeader(pages[place], isLast ? size : 0, salt, 0);
            ulong page = _world.Draw();
            checksum = ModelDatabase.Sum(checksum, header, page);
            header = header with { Checksum = checksum };
            written.Add(new ModelDatabase.Frame(header, page));
            bool isEmpty = isRewritten && place > 0;
            _database.WriteHeader(++frame, isEmpty ? header with { Salt = 0, Checksum = 0 } : header);
            _world.Note($"{this} writes header {frame} {header}");
            yield return true;
            if (!isLast && !isOutside)
            {
                _world.Guard.OnFrameWritten();
            }

            if (isLast && !isOutside)
            {
                foreach (bool step in Ask(frame, page))
                {
                    yield return step;
                }

                if (Answer is false)
                {
                    yield break;
                }
            }

            _database.WritePage(frame, page);
            yield return true;
        }

        for (int place = 1; isRewritten && place < pages.Length; place++)
        {
            _database.WriteHeader(state.Frames + (uint)place + 1, written[place].Header);
            yield return true;
        }

        for (int padding = random.Next(8) == 0 ? random.Next(1, 4) : 0; padding > 0; padding--)
        {
            (FrameHeader header, ulong page) = written[^1];
            checksum = ModelDatabase.Sum(checksum, header, page);
            _database.WriteHeader(++frame, header with { Checksum = checksum });
            yield return true;
            foreach (bool step in isOutside ? [] : Ask(frame, page))
            {
                yield return step;
            }

            if (Answer is false)
            {
                yield break;
            }

            _database.WritePage(frame, page);
            yield return true;
        }

        var after = new WalState(salt, checksum, frame, size, state.Changes + 1);
        _world.MayBeginLogAnew &= !isOutside;
        _database.WriteState(after, isWhole: false);
        yield return true;
        _database.WriteState(after, isWhole: true);
        yield return true;
        if (!isOutside)
        {
            _world.Confirm();
        }
    }

    private IEnumerable<bool> Ask(uint frame, ulong page)
    {
        bool isInterrupted;
        do
        {
            isInterrupted = _world.Random.Next(10) == 0;
            Answer = null;
            var write = new HeldWrite(_world.Draw(), 1, 0, frame);
            Call = (write, page);
            _world.Guard.Hold(write);
            if (isInterrupted)
            {
                // Interrupted by a signal: the call is restarted regardless of the first call's outcome.
                Answer = true;
            }

            yield return true;
        } while (isInterrupted);

        Call = null;
    }

    // Every newly allocated page is written.
    private static IEnumerable<uint> ChoosePages(Random random, uint before, uint after)
    {
        for (uint page = before + 1; page <= after; page++)
        {
            yield return page;
        }

        int count = random.Next(10) == 0 ? random.Next(60) : random.Next(1, 5);
        foreach (uint page in Enumerable.Range(0, count).Select(_ => (uint)random.Next(1, (int)after + 1)).Distinct())
        {
            if (page <= before)
            {
                yield return page;
            }
        }

        yield return 1;
    }
}
