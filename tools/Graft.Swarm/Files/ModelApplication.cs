using Graft.Consensus;
using Graft.Run.Files;

namespace Graft.Swarm;

/// <summary>An application that changes its directories at random.</summary>
internal sealed partial class ModelApplication
{
    private const string Settings = "settings";
    private const string SettingsDraft = "settings.tmp";
    private const int Main = 100;
    private const int Child = 101;
    private const int InodesMax = 24;

    private static readonly string[] Names = ["a", "b", "c", "d"];

    private readonly ModelFileSystem _files;
    private readonly SeededRandom _random;
    private readonly Action<string> _note;
    private readonly List<ModelDescriptor> _open = [];

    // The descriptors that a forked child holds until its exec.
    private readonly List<ModelDescriptor> _inherited = [];

    internal ModelApplication(ModelFileSystem files, SeededRandom random, Action<string> note) =>
        (_files, _random, _note) = (files, random, note);

    /// <summary>
    /// The supervisor's messages that the node hasn't processed: hints and commits.
    /// </summary>
    internal Queue<ModelMessage> Messages { get; } = new();

    /// <summary>Receives each state of the directories.</summary>
    internal required DirectoryHistory History { get; init; }

    /// <summary>The share of the steps that concern databases in the directory, per thousand.</summary>
    internal int DatabaseShare { get; init; }

    internal void Step()
    {
        _files.EndCall();
        if (_random.Chance(300))
        {
            _files.BeginSlowCall();
        }

        Act();
        History.Record();
    }

    /// <summary>Closes all descriptors, as the exit of the processes does.</summary>
    internal void Exit()
    {
        _files.EndCall();
        _open.ForEach(descriptor => _files.Close(descriptor, Main));
        _inherited.ForEach(descriptor => _files.Close(descriptor, Child));
        foreach (ModelInode inode in _files.Walk())
        {
            inode.IsLinked = false;
        }
    }

    private void Act()
    {
        if (_random.Chance(DatabaseShare))
        {
            StepDatabase();
            return;
        }

        switch (_random.Next(0, 99))
        {
            case < 1:
                Link();
                break;
            case < 13:
                Open();
                break;
            case < 15 when _open.Count > 0:
                Resize(Pick(_open).File);
                break;
            case < 36 when _open.Count > 0:
                Write(Pick(_open));
                break;
            case < 48 when _open.Count > 0:
                Close(Pick(_open));
                break;
            case < 51 when _open.Count > 0:
                Sync(Pick(_open).File);
                break;
            case < 56:
                ForkOrExecute();
                break;
            case < 62:
                Create(_random.Chance(800) ? LocalKind.Directory : LocalKind.Link);
                break;
            case < 76:
                Rename();
                break;
            case < 80:
                Delete();
                break;
            case < 82 when PickInode() is { Kind: not LocalKind.Link } inode:
                _note($"chmod {inode.Path}");
                _files.SetAttributes(inode, inode.Attributes with { Mode = (ushort)_random.Next(0x1C0, 0x1FF) });
                break;
            case < 89:
                UpdateSettings();
                break;
            default:
                _note("commit");
                Commit("", null);
                break;
        }
    }

    private T Pick<T>(IReadOnlyList<T> items) => items[_random.Next(0, items.Count - 1)];

    private ModelInode? PickInode() =>
        _files.Walk().Where(static inode => inode is { Parent: not null, Name.Length: 1 }).ToArray() is [_, ..] all
            ? Pick(all)
            : null;

    private ModelInode PickDirectory() =>
        Pick([.. _files.Walk().Where(static inode => inode.Kind == LocalKind.Directory)]);

    private byte[] Draw(int length)
    {
        byte[] bytes = new byte[length];
        for (int at = 0; at < length; at += 64)
        {
            bytes.AsSpan(at, Math.Min(64, length - at)).Fill((byte)_random.Next(1, 255));
        }

        return bytes;
    }

    private void Hint(FileHint hint, string path) => Messages.Enqueue(new ModelMessage(hint, path));

    private void Commit(string path, ModelTransaction? transaction)
    {
        _files.EndCall();
        History.Record();
        Messages.Enqueue(new ModelMessage(default, path, History.Now, transaction));
    }

    private ModelInode? Create(LocalKind kind)
    {
        (ModelInode directory, string name) = (PickDirectory(), Pick(Names));
        if (directory.Children.ContainsKey(name) || _files.Walk().Count() > InodesMax)
        {
            return null;
        }

        ModelInode inode = _files.Add(directory, name, kind);
        _note($"create {kind} {inode.Path}");
        if (kind == LocalKind.Link)
        {
            inode.Data = Draw(8);
        }

        return inode;
    }

    private void Open()
    {
        ModelInode? file = _random.Chance(500) ? PickInode() : Create(LocalKind.File);
        if (file is { Kind: LocalKind.File, IsSqlite: false })
        {
            ModelDescriptor descriptor = Open(
                file,
                _random.Chance(file.Descriptors.Exists(static each => each.IsAppend) ? 700 : 300)
            );
            if (!descriptor.IsAppend && _random.Chance(300))
            {
                Change(file, [], 0);
            }
        }
    }

    private ModelDescriptor Open(ModelInode file, bool isAppend)
    {
        _note($"open {file.Path}{(isAppend ? " to append" : "")}");
        return AddDescriptor(file, isAppend);
    }

    // Gives a name to a file that was opened with O_TMPFILE. Beyond the limit on watches, Graft only warns of that.
    private void Link()
    {
        if (_files.WatchLimit == int.MaxValue && Create(LocalKind.File) is { } file)
        {
            _note($"link {file.Path}");
            file.IsLinked = true;
            Messages.Enqueue(new ModelMessage(FileHint.Linked, file.Path) { Number = (int)file.Number });
            AddDescriptor(file, isAppend: false);
        }
    }

    private ModelDescriptor AddDescriptor(ModelInode file, bool isAppend)
    {
        var descriptor = new ModelDescriptor(file, isAppend) { Processes = { Main } };
        file.Descriptors.Add(descriptor);
        _open.Add(descriptor);
        return descriptor;
    }

    private void Write(ModelDescriptor descriptor)
    {
        byte[] old = descriptor.File.Data;
        int offset = descriptor.IsAppend || _random.Chance(600) ? old.Length : _random.Next(0, old.Length);
        byte[] bytes = Draw(_random.Chance(700) || old.Length > 60_000 ? 64 : _random.Next(1, 20_000));
        Change(
            descriptor.File,
            [.. old.AsSpan(0, offset), .. bytes, .. old.AsSpan(Math.Min(old.Length, offset + bytes.Length))],
            offset,
            offset + bytes.Length
        );
    }

    private void Resize(ModelInode file)
    {
        byte[] data = new byte[_random.Next(0, 20_000)];
        int kept = Math.Min(data.Length, file.Data.Length);
        file.Data.AsSpan(0, kept).CopyTo(data);
        Change(file, data, kept);
    }

    private void Change(ModelInode file, byte[] data, int from, long to = long.MaxValue)
    {
        _note($"write {file.Path} from {from}, size {data.Length}");
        _files.Write(
            file,
            data,
            _random.Chance(100) ? null
                : from == file.Data.Length ? []
                : [(from, to)]
        );
    }

    private void Close(ModelDescriptor descriptor)
    {
        _note($"close {descriptor.File.Path}");
        _open.Remove(descriptor);
        _files.Close(descriptor, Main);
    }

    private void Sync(ModelInode file)
    {
        if (file.IsDeleted)
        {
            return;
        }

        _files.EndCall();
        if (file is { IsSqlite: false, Data.Length: > 0 } && _random.Chance(500))
        {
            _note($"write to a mapping of {file.Path}");
            _files.WriteMapped(file, _random.Next(0, file.Data.Length - 1));
        }

        _note($"sync {file.Path}");
        History.Record();
        Messages.Enqueue(
            new ModelMessage(FileHint.Synced, file.Path) { Number = (int)file.Number, SyncedState = History.Now }
        );
    }

    private void ForkOrExecute()
    {
        _note(_inherited.Count > 0 ? "exec" : "fork");
        if (_inherited.Count > 0)
        {
            _inherited.ForEach(descriptor => _files.Close(descriptor, Child));
            _inherited.Clear();
            return;
        }

        _inherited.AddRange(_open);
        _open.ForEach(static descriptor => descriptor.Processes.Add(Child));
    }

    private void Rename()
    {
        (ModelInode? inode, ModelInode directory, string name) = (PickInode(), PickDirectory(), Pick(Names));
        ModelInode? target = directory.Children.GetValueOrDefault(name);
        if (
            inode is not null
            && target != inode
            && !inode.Walk().Contains(directory)
            && (target is null || (target.Children.Count == 0 && IsDirectory(target) == IsDirectory(inode)))
            && TryRelease(inode, target)
        )
        {
            Rename(inode, directory, name);
            if (DatabaseShare > 0 && _random.Chance(500))
            {
                UseAnyDatabase(inode);
            }
        }

        static bool IsDirectory(ModelInode inode) => inode.Kind == LocalKind.Directory;
    }

    private void Rename(ModelInode inode, ModelInode directory, string name)
    {
        _note($"rename {inode.Path} to {directory.Path}/{name}");
        _files.Rename(inode, directory, name);
    }

    private void Delete()
    {
        if (PickInode() is not { } top || !TryRelease(top))
        {
            return;
        }

        foreach (ModelInode inode in top.Walk().Reverse().ToArray())
        {
            _note($"delete {inode.Path}");
            _files.Delete(inode);
        }
    }

    // Takes several steps, so that Graft sees the draft while it is incomplete.
    private void UpdateSettings()
    {
        ModelInode draft = _files.Root.Children.GetValueOrDefault(SettingsDraft)
            ?? _files.Add(_files.Root, SettingsDraft, LocalKind.File);
        ModelDescriptor descriptor = Open(draft, isAppend: true);
        Change(draft, [.. draft.Data, .. Draw(_random.Next(1, 6000))], draft.Data.Length);
        Close(descriptor);
        if (_random.Chance(500))
        {
            Rename(draft, _files.Root, Settings);
        }
    }
}
