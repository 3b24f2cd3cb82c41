/** A copy of a simulated disk as it is now: what `cp -a` of a data directory gives. */
import { MemoryDisk } from "#services/storage/memory-storage";

export function copyDisk(disk: MemoryDisk): MemoryDisk {
  const copy = new MemoryDisk();
  copy.saved = disk.saved;
  copy.clean = disk.clean;
  for (const [ensemble, { objects, pages, sum }] of disk.ensembleData) {
    const ensembleData = copy.dataOf(ensemble);
    for (const [key, record] of objects) ensembleData.objects.set(key, record);
    for (const [index, record] of pages.segmentRecords) ensembleData.pages.segmentRecords.set(index, record);
    for (const [page, record] of pages.nodeRecords) ensembleData.pages.nodeRecords.set(page, record);
    ensembleData.sum = sum;
  }
  return copy;
}
