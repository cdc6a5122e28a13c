using System.Reflection;
using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A marker file that records which entry of a group is being applied, so that the next process can attribute a crash
/// to that entry (docs/internals/node.md, M11 to M13).
/// </summary>
/// <remarks>
/// <para>
/// The file is <c>applying-GROUP</c> in the data directory, and exists from a crash until the state is past every entry
/// that may have caused the crash. The file is never fsynced, because it only has to survive a process crash, not a
/// machine crash.
/// </para>
/// <code>
/// "GRAFTAP2" · program u64 · in progress: term u64, index u64 · suspect: term u64, index u64, crashes u64
/// · process start time u64, in 100 ns since 1970 · unused u64 · CRC-32C of the preceding bytes u32
/// </code>
/// <para>
/// A slow entry may be interrupted repeatedly by external kills. So after two consecutive processes have died in the
/// same entry, the next process begins with a trial period: the entry is not applied for twice the time since the
/// previous process started, up to 30 seconds. If the process is killed during that period, the entry is not the cause
/// and is no longer suspected.
/// </para>
/// <para>
/// The applier writes the file between calls to the state machine. Only <see cref="Stop"/> may be called from another
/// thread.
/// </para>
/// </remarks>
internal sealed class ApplyCrashMarker
{
    /// <summary>
    /// The number of consecutive crashes in one individually applied entry after which the entry is held back.
    /// </summary>
    internal const ulong CrashesMax = 3;

    // The number of entries past the end of the log that are also tracked, because an entry can be applied before being
    // written to the local log. Covers a few fsyncs' worth of entries.
    private const ulong WatchMargin = 1000;

    private const string Prefix = "applying-";

    private static readonly TimeSpan TrialMax = TimeSpan.FromSeconds(30);

    private readonly CrashMarkerFile _file;
    private readonly ulong _program;
    private readonly long _startedAt;
    private readonly LogIndex _through;
    private readonly Lock _gate = new();
    private EntryId _inProgress;
    private EntryId _suspect;
    private ulong _crashes;
    private bool _isClosed;

    /// <summary>Reads the marker left by the previous process.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="group">The group that owns the state machine.</param>
    /// <param name="program">The result of <see cref="ProgramOf"/>.</param>
    /// <param name="logEnd">
    /// The last entry of the log if the previous process didn't shut down cleanly; null after a clean shutdown or on
    /// the first start.
    /// </param>
    /// <param name="now">The current time, in 100 ns units since 1970.</param>
    internal ApplyCrashMarker(IDisk disk, GroupId group, ulong program, LogIndex? logEnd, long now)
    {
        _file = new CrashMarkerFile(disk, PathOf(group), "GRAFTAP2"u8, words: 9);
        (_program, _startedAt) = (program, now);
        bool exists = TryRead(hasCrashed: logEnd is not null);
        IsWatching = exists || logEnd is not null;
        CommitsEach = exists;
        _through = new LogIndex((logEnd ?? _suspect.Index).Value + WatchMargin);
        if (exists)
        {
            // Clear the in-progress entry on disk, so that a crash before we reach the suspected entry is not
            // attributed to that entry.
            Save();
        }
    }

    /// <summary>Whether entries are applied one at a time, each after a call to <see cref="Begin"/>.</summary>
    internal bool IsWatching { get; private set; }

    /// <summary>
    /// Whether each entry is committed before the next begins. True if the previous process left a marker file, because
    /// the crash may have happened during a commit.
    /// </summary>
    internal bool CommitsEach { get; }

    /// <summary>The entry that must not be applied, or zero if there is none.</summary>
    internal EntryId Held => _crashes >= CrashesMax ? _suspect : EntryId.Zero;

    /// <summary>
    /// The entry that will be held back after one more crash, or zero if there is none. One crash is not enough to
    /// suspect an entry: otherwise a node that was merely killed twice would stall for a while.
    /// </summary>
    internal EntryId Suspected => _crashes == CrashesMax - 1 ? _suspect : EntryId.Zero;

    /// <summary>How long this process runs before it applies <see cref="Suspected"/>.</summary>
    internal TimeSpan Trial { get; private set; }

    /// <summary>Returns the file's name in the data directory.</summary>
    internal static string PathOf(GroupId group) => Prefix + group;

    /// <summary>
    /// Returns a fingerprint that distinguishes application versions that may handle the same entry differently. The
    /// fingerprint covers the assembly builds, the runtime version and the state machine's <c>ToString</c> result.
    /// </summary>
    internal static ulong ProgramOf(IStateMachine machine)
    {
        Module?[] modules =
        [
            typeof(ApplyCrashMarker).Module,
            machine.GetType().Module,
            Assembly.GetEntryAssembly()?.ManifestModule,
        ];
        string text = string.Join(
            ' ',
            modules
                .Select(static module => module?.ModuleVersionId.ToString())
                .Append(Environment.Version.ToString())
                .Append($"{machine}")
        );
        return unchecked((ulong)StateDigest.Of(Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Records that the state machine is about to apply this entry alone.</summary>
    internal void Begin(EntryId entry)
    {
        lock (_gate)
        {
            _inProgress = entry;
            Save();
        }
    }

    /// <summary>
    /// Records that all entries up to this index are applied and committed, and that none is in progress.
    /// </summary>
    internal void End(LogIndex applied)
    {
        lock (_gate)
        {
            _inProgress = EntryId.Zero;
            if (applied >= _suspect.Index)
            {
                (_suspect, _crashes) = (EntryId.Zero, 0);
            }

            if (applied >= _through && _suspect == EntryId.Zero)
            {
                Forget();
            }
            else if (_file.IsOpen)
            {
                Save();
            }
        }
    }

    /// <summary>
    /// Records that the node is stopping or has halted applying, so that a later crash is not attributed to any entry.
    /// </summary>
    internal void Stop()
    {
        lock (_gate)
        {
            _inProgress = EntryId.Zero;
            if (_suspect == EntryId.Zero)
            {
                Forget();
            }
            else if (_file.IsOpen)
            {
                Save();
            }

            Close();
        }
    }

    /// <summary>
    /// Records that the node is failing on an invariant violation in the state machine. The log closes cleanly, but the
    /// failure is still attributed to the current entry.
    /// </summary>
    internal void Fail()
    {
        lock (_gate)
        {
            Save();
            Close();
        }
    }

    /// <summary>
    /// Records that the state machine threw at an entry. The next process either applies entries one at a time up to
    /// that entry or, if <paramref name="isHeld"/> is true, halts before that entry.
    /// </summary>
    internal void Leave(EntryId suspect, bool isHeld)
    {
        lock (_gate)
        {
            (_isClosed, _inProgress, _suspect, _crashes) = (false, EntryId.Zero, suspect, isHeld ? CrashesMax : 0);
            Save();
            Close();
        }
    }

    private void Close()
    {
        _file.Close();
        (_isClosed, IsWatching) = (true, false);
    }

    private bool TryRead(bool hasCrashed)
    {
        if (_file.TryLoad(out bool isReadable) && _file[1] == _program)
        {
            EntryId crashedIn = EntryId.Of(_file[2], _file[3]);
            (_suspect, _crashes) = (EntryId.Of(_file[4], _file[5]), _file[6]);
            if (crashedIn != EntryId.Zero)
            {
                (_suspect, _crashes) = (crashedIn, crashedIn == _suspect ? _crashes + 1 : 1);
            }
            else if (hasCrashed && _crashes is > 0 and < CrashesMax)
            {
                // The process crashed without applying the suspect, so the suspect is not the cause.
                (_suspect, _crashes) = (EntryId.Zero, 0);
            }

            long lifetimeTicks = Math.Clamp(_startedAt - (long)_file[7], 0, TrialMax.Ticks / 2);
            Trial = new TimeSpan(2 * lifetimeTicks);
        }

        return isReadable;
    }

    private void Save()
    {
        if (_isClosed)
        {
            return;
        }

        _file[1] = _program;
        (_file[2], _file[3]) = (_inProgress.Term.Value, _inProgress.Index.Value);
        (_file[4], _file[5], _file[6]) = (_suspect.Term.Value, _suspect.Index.Value, _crashes);
        _file[7] = (ulong)_startedAt;
        if (!_file.TrySave())
        {
            // A stale marker would blame an entry that has since been applied.
            Forget();
        }
    }

    private void Forget()
    {
        IsWatching = false;
        if (_file.IsOpen)
        {
            _file.Delete();
        }
    }
}
