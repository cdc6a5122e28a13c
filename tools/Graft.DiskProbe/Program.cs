using Graft.Consensus;
using Graft.Storage;

// A writer for the "real-faults" tests, which run it where system calls fail: under strace, on a full file system, or
// on a device that loses writes. Each output line represents what a node would report to its clients, so "acknowledged"
// is printed only after a successful fsync.
//
//   append DIRECTORY COUNT SIZE   appends COUNT records of SIZE bytes, the odd ones from two buffers, and syncs each;
//                                 after a failure, retries the sync and a write once
//   count DIRECTORY SIZE          prints the number of consecutive intact records
//   names DIRECTORY               creates two files and syncs the directory after each
//   fill DIRECTORY                appends until the disk is full, deletes the file "filler", and appends again
//   fill-log DIRECTORY            does the same with a write-ahead log and an existing "filler"
//   self-test DIRECTORY           prints the result of the self-test

string mode = args[0];
FileDisk disk = new(args[1]);

switch (mode)
{
    case "append":
        using (IDiskFile file = disk.Open("log", DiskAccess.Create))
        {
            Append(file, int.Parse(args[2], null), int.Parse(args[3], null));
        }

        break;

    case "count":
        using (IDiskFile file = disk.Open("log", DiskAccess.Read))
        {
            try
            {
                Console.WriteLine($"found {Count(file, int.Parse(args[2], null))}");
            }
            catch (DiskException unreadable) when (unreadable.Error == DiskError.Failed)
            {
                Report("unreadable", unreadable);
            }
        }

        break;

    case "names":
        Name("first");
        Name("second");
        break;

    case "fill":
        Fill();
        break;

    case "fill-log":
        FillLog();
        break;

    case "self-test":
        Console.WriteLine(DiskSelfTest.Run(disk));
        break;

    default:
        throw new ArgumentException($"Unknown mode: {mode}", nameof(args));
}

static void Append(IDiskFile file, int count, int size)
{
    byte[] record = new byte[size];
    for (int i = 0; i < count; i++)
    {
        record.AsSpan().Fill(unchecked((byte)(i + 1)));
        try
        {
            if (i % 2 == 0)
            {
                file.Write([record.AsMemory(0, 1), record.AsMemory(1)], (long)i * size);
            }
            else
            {
                file.Write(record, (long)i * size);
            }

            file.Flush();
            Console.WriteLine($"acknowledged {i + 1}");
        }
        catch (DiskException failure)
        {
            Report("failed", failure);
            Try("flush again", file.Flush);
            Try("write again", () => file.Write(record, 0));
            return;
        }
    }
}

static int Count(IDiskFile file, int size)
{
    byte[] record = new byte[size];
    int count = 0;
    while (
        file.Read(record, (long)count * size) == size
        && !record.AsSpan().ContainsAnyExcept(unchecked((byte)(count + 1)))
    )
    {
        count++;
    }

    return count;
}

void Name(string name)
{
    disk.Open(name, DiskAccess.Create).Dispose();
    try
    {
        disk.FlushDirectory("");
        Console.WriteLine($"acknowledged {name}");
    }
    catch (DiskException failure)
    {
        Report("failed", failure);
    }
}

void Fill()
{
    byte[] record = new byte[64 * 1024];
    using (IDiskFile filler = disk.Open("filler", DiskAccess.Create))
    {
        filler.Write(record, 0);
        filler.Flush();
    }

    using IDiskFile file = disk.Open("log", DiskAccess.Create);
    long end = 0;
    try
    {
        // The limit is far larger than any file system that this test uses.
        for (; end < 64 << 20; end += record.Length)
        {
            file.Write(record, end);
            file.Flush();
        }

        Console.WriteLine("never full");
    }
    catch (DiskException failure)
    {
        Report("failed", failure);
    }

    disk.Delete("filler");
    Try("write after space was freed", () => file.Write(record.AsSpan(0, 4096), end));
    Try("flush after space was freed", file.Flush);
}

void FillLog()
{
    var options = new LogOptions
    {
        Cluster = new ClusterId(1),
        Node = new NodeId(1),
        Salt = 1,
        SegmentBytes = 2 << 20,
    };
    using var log = WriteAheadLog.Open(disk, options);
    byte[] payload = new byte[64 * 1024];
    ulong index = 1;

    // The limit is far larger than any file system that this test uses.
    while (index < 1024 && TryAppend())
    {
        index++;
    }

    FileInfo[] files = new DirectoryInfo(Path.Join(args[1], "log")).GetFiles();
    int incomplete = files.Count(file => file.Length != options.SegmentBytes);
    Console.WriteLine(index < 1024 ? $"full, with {incomplete} incomplete files" : "never full");
    disk.Delete("filler");
    Console.WriteLine($"write after space was freed: {(TryAppend() ? "succeeded" : "refused")}");

    bool TryAppend()
    {
        while (log.Maintain()) { }

        var write = new LogWrite();
        write.Begin(new GroupId(1));
        write.HardState = new HardState(new Term(1), null, LogIndex.Zero);
        write.Add(StoredEntry.Born(EntryId.Of(1, index), EntryKind.Command, payload));
        if (log.Stage(write) != StageOutcome.Staged)
        {
            return false;
        }

        log.Write();
        return log.Flush().Covers(write);
    }
}

static void Try(string what, Action action)
{
    try
    {
        action();
        Console.WriteLine($"{what}: succeeded");
    }
    catch (DiskException failure)
    {
        Report(what, failure);
    }
}

static void Report(string what, DiskException failure) =>
    Console.WriteLine($"{what}: {failure.Error}: {failure.Message}");
