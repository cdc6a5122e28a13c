using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A marker file that records which command the leader is executing, so that later processes can refuse a command that
/// keeps crashing the node (docs/internals/effects.md).
/// </summary>
/// <remarks>
/// <para>
/// The file is <c>executing-GROUP</c> in the data directory. It is written only during the first ten minutes after an
/// unclean shutdown, and while a command is suspected. The file is never fsynced, because it only has to survive a
/// process crash.
/// </para>
/// <code>
/// "GRAFTEX1" · program u64 · hash of the command in progress u64, or zero
/// · 8 suspects: command hash u64, crashes u64, start of the process after the last crash u64, in 100 ns since 1970
/// · CRC-32C of the preceding bytes u32
/// </code>
/// </remarks>
/// <param name="disk">The data directory.</param>
/// <param name="group">The group.</param>
/// <param name="program">The result of <see cref="ApplyCrashMarker.ProgramOf"/>.</param>
/// <param name="hasCrashed">Whether the previous process didn't shut down cleanly.</param>
/// <param name="startedAt">The start of this process, in 100 ns units since 1970.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="alarm">Raises an alarm. Called on the executor's thread.</param>
internal sealed class ExecutionCrashMarker(
    IDisk disk,
    GroupId group,
    ulong program,
    bool hasCrashed,
    long startedAt,
    NodeClock clock,
    Action<GroupAlarm> alarm
)
{
    /// <summary>The number of recorded crashes after which a command is refused.</summary>
    internal const ulong CrashesMax = 2;

    private const int SuspectsMax = 8;
    private const int HeaderWords = 3;
    private const int SuspectWords = 3;
    private const int FileWords = HeaderWords + (SuspectsMax * SuspectWords);

    /// <summary>How long commands are recorded after a crash, and how long a command is refused.</summary>
    internal static readonly TimeSpan Period = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly List<Suspect> _suspects = [];
    private readonly CrashMarkerFile _file = new(disk, PathOf(group), "GRAFTEX1"u8, FileWords);
    private bool _isLoaded;
    private volatile bool _isClosed;
    private ulong _current;
    private bool _isInProgress;

    /// <summary>Returns the file's name in the data directory.</summary>
    internal static string PathOf(GroupId group) => $"executing-{group}";

    /// <summary>Records that a command is about to be executed.</summary>
    /// <returns>Null, or the reason that the command must be refused instead.</returns>
    internal string? Begin(ReadOnlySpan<byte> command)
    {
        if (_isClosed)
        {
            return null;
        }

        lock (_gate)
        {
            // Load on first use, so that a node that never executes a command never touches the file.
            if (!_isLoaded && !_isClosed)
            {
                _isLoaded = true;
                Load();
            }

            _suspects.RemoveAll(IsExpired);
            if (_isClosed || (_suspects.Count == 0 && !(hasCrashed && IsRecent(startedAt))))
            {
                Close();
                return null;
            }

            ulong hash = unchecked((ulong)StateDigest.Of(command)) | 1;
            string? refusal = _suspects.Find(each => each.Hash == hash) is { Crashes: >= CrashesMax } suspect
                ? Refuse(suspect)
                : null;
            (_current, _isInProgress) = refusal is null ? (hash, true) : (0, false);
            Save();
            return refusal;
        }
    }

    /// <summary>Records that the executor continues to work on the last command.</summary>
    internal void Resume() => SetInProgress(true);

    /// <summary>Records that no command is being executed.</summary>
    internal void End() => SetInProgress(false);

    /// <summary>Stops recording, so that no later crash is attributed to a command. Thread-safe.</summary>
    internal void Close()
    {
        lock (_gate)
        {
            End();
            _isClosed = true;
            if (_file.IsOpen && _suspects.Count == 0)
            {
                _file.Delete();
            }

            _file.Close();
        }
    }

    private void SetInProgress(bool isInProgress)
    {
        if (_isClosed)
        {
            return;
        }

        lock (_gate)
        {
            if (!_isClosed && _isInProgress != isInProgress)
            {
                _isInProgress = isInProgress;
                Save();
            }
        }
    }

    private bool IsRecent(long wallTicks) => Math.Abs(clock.WallTicks - wallTicks) < Period.Ticks;

    private bool IsExpired(Suspect suspect) => !IsRecent(suspect.Since);

    private string Refuse(Suspect suspect)
    {
        string message =
            $"The leader of {group} refused to execute a command, because the node's process ended unexpectedly "
            + $"{suspect.Crashes} times while executing the same command. The command had no effect. The node refuses "
            + $"this command for up to {Period.TotalMinutes:0} minutes. Check the node's logs and memory limit.";
        if (!suspect.IsReported)
        {
            suspect.IsReported = true;
            alarm(new GroupAlarm(group, GroupAlarmKind.CommandRefused, message));
        }

        return message;
    }

    private void Load()
    {
        if (!_file.TryLoad(out _) || _file[1] != program)
        {
            return;
        }

        for (int word = HeaderWords; word < FileWords && _file[word] != 0; word += SuspectWords)
        {
            _suspects.Add(new Suspect(_file[word], _file[word + 1], unchecked((long)_file[word + 2])));
        }

        if (_file[2] is not 0 and ulong crashedIn)
        {
            // Earlier crashes count however old they are, because a command may run for long before each crash.
            ulong earlier = _suspects.Find(each => each.Hash == crashedIn)?.Crashes ?? 0;
            _suspects.RemoveAll(each => each.Hash == crashedIn);
            _suspects.Insert(0, new Suspect(crashedIn, earlier + 1, startedAt));
        }
    }

    private void Save()
    {
        _file.Clear();
        _file[1] = program;
        _file[2] = _isInProgress ? _current : 0;
        for (int i = 0; i < Math.Min(_suspects.Count, SuspectsMax); i++)
        {
            int word = HeaderWords + (i * SuspectWords);
            _file[word] = _suspects[i].Hash;
            _file[word + 1] = _suspects[i].Crashes;
            _file[word + 2] = unchecked((ulong)_suspects[i].Since);
        }

        if (!_file.TrySave())
        {
            // A stale marker would blame a command that has since completed.
            _file.Delete();
        }
    }

    private sealed record Suspect(ulong Hash, ulong Crashes, long Since)
    {
        internal bool IsReported { get; set; }
    }
}
