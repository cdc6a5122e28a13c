using System.Globalization;
using Graft.Simulation.Disks;

namespace Graft.Simulation.Storage;

/// <summary><content>Process termination and media corruption.</content></summary>
internal sealed partial class LogWorld
{
    private void PlanFault()
    {
        PlanFalseWrite();
        if (_options.DiesInCalls && _faults.Chance(15))
        {
            _disk.DieAtCall(_faults.Next(1, 30));
        }

        if (_options.FailsCalls && _faults.Chance(15))
        {
            if (_faults.Chance(500))
            {
                _disk.FailCall(_faults.Chance(700) ? DiskCall.Flush : DiskCall.Write, _faults.Next(1, 3));
            }
            else
            {
                _disk.FailCall(_faults.Next(1, 30));
            }
        }
    }

    // A lost or misdirected write goes unnoticed while the data is in the page cache. After eviction or a crash, the
    // damage is checked as corruption.
    private void PlanFalseWrite()
    {
        if (_options.FalseWrites && _faults.Chance(15))
        {
            _disk.FailCall(
                DiskCall.Write,
                _faults.Next(1, 6),
                _faults.Chance(500) ? DiskFault.LostWrite : DiskFault.MisdirectedWrite
            );
        }

        if (_options.FalseWrites && _faults.Chance(10))
        {
            _disk.EvictCache();
            ExposeFalseWrites();
        }
    }

    private void ExposeFalseWrites()
    {
        long made = _disk.Count(DiskFault.LostWrite) + _disk.Count(DiskFault.MisdirectedWrite);
        if (made > _damages && _options.FalseWrites)
        {
            Trace(
                string.Create(CultureInfo.InvariantCulture, $"{made - _damages} lost or misdirected writes are exposed")
            );
            _damages = made;
            _driver.IsCorrupted = true;
        }
    }

    private void End()
    {
        if (_faults.Chance(300))
        {
            Trace("clean shutdown");
            _driver.Close();
            if (_options.Rots && _faults.Chance(500))
            {
                Rot();
            }
            else if (_faults.Chance(300))
            {
                _disk.Crash(CrashMode.Drawn);
                ExposeFalseWrites();
            }

            return;
        }

        EndProcess(isPowerLost: _faults.Chance(600));
    }

    private void EndProcess(bool isPowerLost, bool isInFlight = false)
    {
        // After a kill between write and flush, the next recovery reads data from the page cache that is not durable
        // yet.
        _startsUnproven = isInFlight && !isPowerLost;
        _crashes++;
        _driver.Abandon();
        if (isPowerLost)
        {
            _disk.Crash(CrashMode.Drawn);
            ExposeFalseWrites();
        }
        else
        {
            _disk.Kill();
        }

        Trace(isPowerLost ? "power lost" : "killed");
        if (_options.Rots && _faults.Chance(300))
        {
            Rot();
        }
    }

    // Corrupts one or a few random locations, regardless of whether they hold acknowledged data.
    private void Rot()
    {
        // Cancel any scheduled death: the process ended before reaching that call.
        _disk.DieAtCall(int.MaxValue);
        int count = _faults.Chance(700) ? 1 : _faults.Next(2, 4);
        for (int i = 0; i < count; i++)
        {
            string[] files =
            [
                .. _disk
                    .DurableFiles.Intersect(_disk.VisibleFiles, StringComparer.Ordinal)
                    .Where(path => path.EndsWith(".log", StringComparison.Ordinal)),
            ];
            if (files.Length == 0)
            {
                return;
            }

            string file = files[_faults.Next(0, files.Length - 1)];
            byte[] bytes = _disk.ReadDurable(file);
            if (bytes.Length == 0)
            {
                continue;
            }

            int used = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
            int at = _faults.Next(0, Math.Max(0, (_faults.Chance(900) ? used : bytes.Length) - 1));
            if (_faults.Chance(300) && _driver.HeadersIn(file) is { Count: > 0 } headers)
            {
                // Most bytes are payload, whose corruption loses one identifiable entry. Also target headers, where the
                // damage is harder to assess.
                at = headers[_faults.Next(0, headers.Count - 1)] + _faults.Next(0, 63);
            }

            _damages++;
            _driver.IsCorrupted = true;
            switch (_faults.Next(0, 7))
            {
                case 0 or 1 or 2:
                    int bit = _faults.Next(0, 7);
                    Trace(string.Create(CultureInfo.InvariantCulture, $"bit {bit} of {file} @{at} is flipped"));
                    _disk.FlipBit(file, at, bit);
                    break;
                case 3:
                    Trace(string.Create(CultureInfo.InvariantCulture, $"the sector of {file} @{at} is zeroed"));
                    _disk.LoseSector(file, at, LostSectorContent.Zeros);
                    break;
                case 4:
                    Trace(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"the sector of {file} @{at} reverts to its old content"
                        )
                    );
                    _disk.LoseSector(file, at, LostSectorContent.Old);
                    break;
                case 5:
                    int length = _faults.Next(1, 8) * 512;
                    Trace(
                        string.Create(CultureInfo.InvariantCulture, $"{length} bytes of {file} @{at} become unreadable")
                    );
                    for (int lost = at / 512 * 512; lost < at + length && lost < bytes.Length; lost += 512)
                    {
                        // Zero the sectors too, so that the checker can't read them either.
                        _disk.LoseSector(file, lost, LostSectorContent.Zeros);
                    }

                    _disk.MakeUnreadable(file, at / 512 * 512, length);
                    break;
                case 6 when _faults.Chance(500):
                    Trace($"{file} is deleted");
                    _disk.Delete(file);
                    _disk.FlushDirectory("log");
                    break;
                default:
                    int sectors = _faults.Chance(300) ? bytes.Length / 512 : _faults.Next(1, 16);
                    int from = sectors * 512 >= bytes.Length ? 0 : at / 512 * 512;
                    Trace(
                        string.Create(CultureInfo.InvariantCulture, $"{sectors} sectors of {file} @{from} are zeroed")
                    );
                    for (int sector = 0; sector < sectors && from + (sector * 512) < bytes.Length; sector++)
                    {
                        _disk.LoseSector(file, from + (sector * 512), LostSectorContent.Zeros);
                    }

                    break;
            }
        }
    }
}
